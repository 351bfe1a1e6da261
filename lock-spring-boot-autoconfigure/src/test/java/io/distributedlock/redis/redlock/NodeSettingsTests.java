package io.distributedlock.redis.redlock;

import io.lettuce.core.RedisURI;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link NodeSettings}.
 */
class NodeSettingsTests {

	@ParameterizedTest
	@CsvSource(textBlock = """
			redis://shop_redis0:7000,              shop_redis0, 7000, 0, false
			rediss://me:secret@shop_redis0:7000/2, shop_redis0, 7000, 2, true
			redis://shop_redis0,                   shop_redis0, 6379, 0, false
			redis://shop-redis0:7000,              shop-redis0, 7000, 0, false
			redis://[::1]:7000,                    [::1],       7000, 0, false
			redis://[::1],                         [::1],       6379, 0, false
			""")
	void readsAllPartsOfAUri(String uri, String host, int port, int database, boolean tls) {
		assertThat(NodeSettings.of(uri).uri())
			.extracting(RedisURI::getHost, RedisURI::getPort, RedisURI::getDatabase, RedisURI::isSsl)
			.containsExactly(host, port, database, tls);
	}

}

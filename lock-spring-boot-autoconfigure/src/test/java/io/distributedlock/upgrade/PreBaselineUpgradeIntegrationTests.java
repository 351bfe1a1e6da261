package io.distributedlock.upgrade;

import java.time.Duration;
import java.util.List;

import io.distributedlock.testsupport.JavaProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the upgrade from commit 6aae2cf as {@code docs/upgrading/earlier-releases.md}
 * describes it.
 */
class PreBaselineUpgradeIntegrationTests {

	private static final Duration TIMEOUT = Duration.ofMinutes(2);

	private static EarlierVersion version;

	@BeforeAll
	static void build() throws Exception {
		version = new EarlierVersion("6aae2cf7710a24dcf4a46c929e0aefeb5714a977", PreBaselineApplication.class);
	}

	@Test
	void compiledProgramHasTheSameResultsOnTheCurrentCode() {
		try (JavaProcess old = version.startOnEarlierCode(); JavaProcess current = version.startOnCurrentCode()) {
			assertThat(reply(old)).as("old code").isEqualTo("ok");
			assertThat(reply(current)).as("current code").isEqualTo("ok");
		}
	}

	@Test
	void locksWorkOnceTheOldInstancesHaveStopped() throws Exception {
		try (RedisServerProcess redis = RedisServerProcess.start()) {
			String uri = version.createUser(redis, false);
			redis.cli("ACL SETUSER locks +exists +zadd +zrange +zrem +zpopmin".split(" "));
			try (JavaProcess old = version.startOnEarlierCode(uri);
					JavaProcess current = version.startOnCurrentCode(uri)) {
				long oldToken = holdAndQueue(old, redis, "list");
				assertThat(acquire(current)).contains("WRONGTYPE", "early build", "docs/upgrading/earlier-releases.md");
				old.kill();
				Awaitility.await()
					.atMost(TIMEOUT)
					.untilAsserted(() -> assertThat((List<?>) redis.cli("KEYS", "lock:*"))
						.allMatch((key) -> key.toString().matches(".*:(fence|notes)")));
				assertThat(holdAndQueue(current, redis, "zset")).isGreaterThan(oldToken);
			}
		}
	}

	private static long holdAndQueue(JavaProcess instance, RedisServerProcess redis, String queueType) {
		long token = Long.parseLong(acquire(instance));
		instance.send("");
		Awaitility.await().atMost(TIMEOUT).until(() -> redis.cli("TYPE", "lock:{account::7}:queue"), queueType::equals);
		return token;
	}

	private static String acquire(JavaProcess instance) {
		instance.send("");
		return reply(instance);
	}

	private static String reply(JavaProcess instance) {
		return instance.awaitLine((line) -> line.startsWith("reply "), TIMEOUT).substring("reply ".length());
	}

}

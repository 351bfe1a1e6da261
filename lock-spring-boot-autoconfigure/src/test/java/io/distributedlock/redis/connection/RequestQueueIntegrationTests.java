package io.distributedlock.redis.connection;

import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.TestStores;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.RenewReply;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.lettuce.core.ClientOptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the application's limit of Lettuce's request queue does not apply to locks.
 */
@Timeout(120)
@Tag("full")
class RequestQueueIntegrationTests {

	@Test
	void renewalsInAClusterDoNotOverflowASmallQueue() {
		ClientOptions options = ClientOptions.builder().requestQueueSize(8).build();
		List<LeaseRequest> leases = IntStream.range(0, 300)
			.mapToObj((id) -> new LeaseRequest("item::" + id, "here#" + id, Duration.ofMinutes(5)))
			.toList();
		try (RedisClusterProcess cluster = RedisClusterProcess.start(); TestStores stores = new TestStores()) {
			RedisLockStore store = stores.store(TestStores.cluster(cluster), (client) -> client.clientOptions(options));
			try {
				store.start("here", new PatientListener()).toCompletableFuture().join();
				leases.forEach((lease) -> store.acquire(lease, false).toCompletableFuture().join());
				assertThat(store.renew(leases).toCompletableFuture().join()).containsOnly(RenewReply.RENEWED);
			}
			finally {
				store.stop();
			}
		}
	}

}

package io.distributedlock.actuate.endpoint;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.redis.TestStores;
import io.distributedlock.redis.redlock.NodeSettings;
import io.distributedlock.redis.redlock.RedlockLockStore;
import io.distributedlock.redis.redlock.RedlockSettings;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;

/**
 * Tests for the search on each topology of Redis.
 */
@Tag("full")
@Tag("boot-neutral")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RedisSearchIntegrationTests {

	@AutoClose
	private final TestStores stores = new TestStores();

	@Nested
	class Standalone extends AbstractSearchTests {

		@AutoClose
		private final RedisServerProcess redis = RedisServerProcess.start();

		@Override
		LockStore createStore() {
			return RedisSearchIntegrationTests.this.stores.store(TestStores.standalone(this.redis));
		}

	}

	@Nested
	@Tag("secondary")
	class Cluster extends AbstractSearchTests {

		@AutoClose
		private final RedisClusterProcess redis = RedisClusterProcess.start();

		@Override
		LockStore createStore() {
			return RedisSearchIntegrationTests.this.stores.store(TestStores.cluster(this.redis));
		}

	}

	@Nested
	@Tag("secondary")
	class Redlock extends AbstractSearchTests {

		private static final Duration TIMEOUT = Duration.ofMinutes(1);

		@AutoClose
		private final RedisServerProcess first = RedisServerProcess.start();

		@AutoClose
		private final RedisServerProcess second = RedisServerProcess.start();

		@AutoClose
		private final RedisServerProcess third = RedisServerProcess.start();

		@Override
		LockStore createStore() {
			List<NodeSettings> nodes = Stream.of(this.first, this.second, this.third)
				.map((node) -> NodeSettings.of(node.uri()))
				.toList();
			return new RedlockLockStore(nodes,
					new RedlockSettings("lock:", TIMEOUT, TIMEOUT, PERIOD, true, TIMEOUT, Duration.ofMillis(500)));
		}

	}

}

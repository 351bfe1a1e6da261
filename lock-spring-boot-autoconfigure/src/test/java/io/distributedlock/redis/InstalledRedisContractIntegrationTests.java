package io.distributedlock.redis;

import io.distributedlock.contract.AbstractLockStoreContract;
import io.distributedlock.contract.AbstractSharedLockStoreContract;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.InstalledRedis;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/**
 * The contract holds on the installed version of Redis or Valkey, too. Skipped if there
 * is none.
 */
@Tag("full")
@Tag("boot-neutral")
class InstalledRedisContractIntegrationTests {

	private static final TestStores stores = new TestStores();

	private static RedisServerProcess redis;

	@BeforeAll
	static void startRedis() {
		redis = InstalledRedis.start();
	}

	@AfterAll
	static void stopRedis() {
		if (redis != null) {
			redis.close();
		}
		stores.close();
	}

	@Nested
	class Store extends AbstractLockStoreContract {

		@Override
		protected LockStore createStore() {
			return stores.store(TestStores.standalone(redis));
		}

	}

	@Nested
	class SharedStore extends AbstractSharedLockStoreContract {

		@Override
		protected LockStore createStore() {
			return stores.store(TestStores.standalone(redis));
		}

	}

}

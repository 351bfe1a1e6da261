package io.distributedlock.redis;

import io.distributedlock.contract.AbstractSharedLockStoreContract;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.RedisClusterProcess;
import org.junit.jupiter.api.AutoClose;

class ClusterSharedLockStoreContractIntegrationTests extends AbstractSharedLockStoreContract {

	@AutoClose
	private final TestStores stores = new TestStores();

	@AutoClose
	private final RedisClusterProcess redis = RedisClusterProcess.start();

	@Override
	protected LockStore createStore() {
		return this.stores.store(TestStores.cluster(this.redis));
	}

}

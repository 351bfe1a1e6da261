package io.distributedlock.redis;

import io.distributedlock.contract.AbstractSharedLockStoreContract;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.ReplicatedRedis;
import org.junit.jupiter.api.AutoClose;

class MasterReplicaSharedLockStoreContractIntegrationTests extends AbstractSharedLockStoreContract {

	@AutoClose
	private final TestStores stores = new TestStores();

	@AutoClose
	private final ReplicatedRedis redis = ReplicatedRedis.start();

	@Override
	protected LockStore createStore() {
		return this.stores.store(TestStores.masterReplica(this.redis));
	}

}

package io.distributedlock.redis;

import io.distributedlock.contract.AbstractSharedLockStoreContract;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.RedisSentinelProcess;
import org.junit.jupiter.api.AutoClose;

class SentinelSharedLockStoreContractIntegrationTests extends AbstractSharedLockStoreContract {

	@AutoClose
	private final TestStores stores = new TestStores();

	@AutoClose
	private final RedisSentinelProcess redis = RedisSentinelProcess.start(1);

	@Override
	protected LockStore createStore() {
		return this.stores.store(TestStores.sentinel(this.redis));
	}

}

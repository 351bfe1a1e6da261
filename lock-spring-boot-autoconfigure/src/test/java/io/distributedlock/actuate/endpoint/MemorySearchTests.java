package io.distributedlock.actuate.endpoint;

import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;

/**
 * Tests for the search in memory.
 */
class MemorySearchTests extends AbstractSearchTests {

	@Override
	LockStore createStore() {
		return new MemoryLockStore();
	}

	@Override
	int markCount() {
		return 500;
	}

}

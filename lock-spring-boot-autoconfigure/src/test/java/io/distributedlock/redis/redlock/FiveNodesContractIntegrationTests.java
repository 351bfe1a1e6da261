package io.distributedlock.redis.redlock;

import java.time.Duration;

import io.distributedlock.contract.AbstractLockStoreContract;
import io.distributedlock.store.LockStore;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/**
 * The contracts hold on a quorum of five nodes.
 */
@TestInstance(Lifecycle.PER_CLASS)
@Tag("full")
@Tag("secondary")
@Tag("boot-neutral")
class FiveNodesContractIntegrationTests {

	@AutoClose
	private final RedlockServers nodes = RedlockServers.start(5);

	private RedlockLockStore store() {
		return this.nodes.store();
	}

	@Nested
	class Store extends AbstractLockStoreContract {

		@Override
		protected LockStore createStore() {
			return store();
		}

		@Override
		protected boolean knowsHoldTimes() {
			return false;
		}

		@Override
		protected Duration shortTtl() {
			return Duration.ofMillis(800);
		}

	}

}

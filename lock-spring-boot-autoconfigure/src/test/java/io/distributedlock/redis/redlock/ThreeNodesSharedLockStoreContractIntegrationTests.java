package io.distributedlock.redis.redlock;

import java.util.concurrent.TimeUnit;

import io.distributedlock.contract.AbstractSharedLockStoreContract;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;

import static org.mockito.Mockito.mock;

class ThreeNodesSharedLockStoreContractIntegrationTests extends AbstractSharedLockStoreContract {

	@AutoClose
	private final RedlockServers nodes = RedlockServers.start(3);

	@Override
	protected LockStore createStore() {
		return this.nodes.store();
	}

	/**
	 * A store tells the nodes that it is alive for all of its owners, so this needs
	 * another one.
	 */
	@Override
	protected void waitInDeadInstance(LeaseRequest request) throws Exception {
		LockStore dead = createStore();
		dead.start("gone@host/2:random", mock()).toCompletableFuture().get(10, TimeUnit.SECONDS);
		dead.listen();
		Awaitility.await()
			.until(() -> dead.acquire(request, true).toCompletableFuture().join() instanceof Busy busy
					&& busy.queued());
		dead.stop();
	}

	@Override
	protected boolean limitsPermits() {
		return false;
	}

}

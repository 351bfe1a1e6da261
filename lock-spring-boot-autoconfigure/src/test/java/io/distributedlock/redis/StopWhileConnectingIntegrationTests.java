package io.distributedlock.redis;

import java.util.concurrent.locks.LockSupport;

import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A store that stops while it connects must leave no connection behind, because that
 * would reconnect for as long as the application's client has threads.
 */
@Timeout(120)
@Tag("full")
@Tag("internals")
class StopWhileConnectingIntegrationTests {

	@AutoClose
	private final RedisServerProcess redis = RedisServerProcess.start();

	@AutoClose
	private final TestStores stores = new TestStores();

	/**
	 * Keeps the shared threads alive, as the client of an application does.
	 */
	@AutoClose("stop")
	private final RedisLockStore running = this.stores.store(TestStores.standalone(this.redis));

	@Test
	void storeLeavesNoConnectionBehind() {
		this.running.start("running", new PatientListener()).toCompletableFuture().join();
		int before = connections();
		for (int micros = 0; micros < 3000; micros += 20) {
			RedisLockStore store = this.stores.store(TestStores.standalone(this.redis));
			store.start("stopped", new PatientListener());
			// Each store stops at another step of connecting
			LockSupport.parkNanos(micros * 1000L);
			store.stop();
		}
		Patience.await().untilAsserted(() -> assertThat(connections()).isLessThanOrEqualTo(before));
	}

	private int connections() {
		return Integer.parseInt(this.redis.info("clients").get("connected_clients"));
	}

}

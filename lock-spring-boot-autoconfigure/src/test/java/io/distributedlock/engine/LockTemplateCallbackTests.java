package io.distributedlock.engine;

import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the callbacks that tell a holder of a lost lease.
 */
class LockTemplateCallbackTests extends AbstractLockTemplateTests {

	@Test
	@Tag("full")
	void callbackRunsOnceWhenTheLeaseIsLost() {
		LockLease lease = this.template.acquire(this.hard);
		Queue<LockLease> calls = new ConcurrentLinkedQueue<>();
		lease.onLost(calls::add);
		lease.onLost((lost) -> {
			throw new IllegalStateException("broken");
		});
		lease.onLost(calls::add);
		assertThat(calls).isEmpty();
		await().until(() -> calls.size() == 2);
		lease.onLost(calls::add);
		await().during(Duration.ofMillis(100)).until(() -> calls.size() == 3);
		assertThat(calls).containsOnly(lease);
		lease.close();
	}

	@Test
	@Tag("full")
	void callbackDoesNotRunAfterTheRelease() {
		Queue<LockLease> calls = new ConcurrentLinkedQueue<>();
		LockLease outer = this.template.acquire(this.spec);
		LockLease inner = this.template.acquire(this.spec);
		inner.onLost(calls::add);
		inner.close();
		inner.onLost(calls::add);
		lose(outer);
		outer.onLost(calls::add);
		await().until(() -> !calls.isEmpty());
		outer.close();
		outer.onLost(calls::add);
		LockLease released = this.template.acquire(LockSpec.of("released"));
		released.onLost(calls::add);
		released.close();
		await().during(Duration.ofMillis(300)).until(() -> calls.size() == 1);
		assertThat(calls).containsExactly(outer);
	}

	@Test
	@Tag("full")
	void blockedCallbackDoesNotStopTheRenewalOfOtherLeases() throws Exception {
		CountDownLatch end = new CountDownLatch(1);
		LockLease lost = this.template.acquire(this.hard);
		LockLease renewed = this.template.acquire(LockSpec.of("renewed").withTtl(Duration.ofMillis(600)));
		CountDownLatch blocked = new CountDownLatch(1);
		lost.onLost((lease) -> {
			blocked.countDown();
			try {
				end.await(10, TimeUnit.SECONDS);
			}
			catch (InterruptedException ex) {
				throw new IllegalStateException(ex);
			}
		});
		try {
			assertThat(blocked.await(5, TimeUnit.SECONDS)).isTrue();
			await().during(Duration.ofMillis(700)).until(renewed::isHeld);
		}
		finally {
			end.countDown();
		}
	}

}

package io.distributedlock.engine;

import java.time.Duration;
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

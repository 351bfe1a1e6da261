package io.distributedlock.engine;

import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.memory.MemoryLockStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

/**
 * Tests for the warning about locks that are held for longer than
 * {@code distributed-lock.warn-held-longer-than}.
 */
@ExtendWith(OutputCaptureExtension.class)
class LongHoldTests {

	private final LockTemplate template = new LockTemplate(new MemoryLockStore(), warningAfter(Duration.ofMillis(100)));

	@AfterEach
	void stop() {
		this.template.stop();
	}

	@Test
	@Tag("full")
	void warningNamesALockOnceWhileItIsHeldForTooLong(CapturedOutput output) {
		LockLease lease = this.template.acquire(LockSpec.of("orders", "42"));
		Awaitility.await().untilAsserted(() -> assertThat(output).contains("Lock 'orders::42'"));
		assertThat(lease.isHeld()).isTrue();
		Awaitility.await().pollDelay(Duration.ofMillis(1200)).until(() -> true);
		assertThat(output).containsOnlyOnce("has been held for")
			.contains("thread '%s'".formatted(Thread.currentThread().getName()));
		lease.close();
		this.template.acquire(LockSpec.of("stock", "7"));
		Awaitility.await().untilAsserted(() -> assertThat(output).contains("Lock 'stock::7'"));
	}

	@Test
	@Tag("full")
	void warningShowsTheStackOfTheHolder(CapturedOutput output) {
		try (LockLease lease = this.template.acquire(LockSpec.of("orders", "43"))) {
			Awaitility.await().until(() -> output.getAll().contains(".warningShowsTheStackOfTheHolder("));
			assertThat(output).contains("Lock '%s'".formatted(lease.key()));
		}
	}

	@Test
	@Tag("full")
	void lockReleasedInTimeCausesNoWarning(CapturedOutput output) {
		for (int i = 0; i < 20; i++) {
			this.template.acquire(LockSpec.of("job")).close();
			Awaitility.await().pollDelay(Duration.ofMillis(20)).until(() -> true);
		}
		assertThat(output).doesNotContain("has been held for");
	}

	@Test
	void limitMustBePositive() {
		assertThatIllegalArgumentException().isThrownBy(() -> warningAfter(Duration.ZERO))
			.withMessageContaining("warnHeldLongerThan");
	}

	private static LockSettings warningAfter(Duration limit) {
		LockSettings defaults = LockSettings.defaults();
		return new LockSettings(defaults.application(), defaults.ttl(), defaults.waitTime(), defaults.renew(), null,
				defaults.releaseMode(), defaults.responseTimeout(), defaults.releaseTimeout(),
				defaults.localHandovers(), limit);
	}

}

package io.distributedlock.interceptor;

import java.time.Duration;
import java.util.List;
import java.util.Map;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockMode;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the attributes that say how many callers may hold a lock.
 */
class PermitDefinitionsTests extends AbstractDefinitionsTests {

	@Test
	void modeAndPermitsSayHowManyCallersMayHoldTheLock() {
		assertThat(spec(LongTtl.class).permits()).isEqualTo(1);
		assertThat(spec(Readers.class)).isEqualTo(LockSpec.of("catalogue").withMode(LockMode.SHARED));
		assertThat(spec(FivePermits.class)).isEqualTo(LockSpec.of("supplier").withPermits(5));
	}

	@Test
	void configurationChangesTheNumberOfPermitsOnlyWhereTheAnnotationHasOne() {
		this.overrides = Map.of("supplier", override("permits", "7"), "catalogue", override("permits", "7"), "orders",
				override("permits", "7"));
		assertThat(spec(FivePermits.class).permits()).isEqualTo(7);
		assertThat(spec(LongTtl.class).permits()).isEqualTo(1);
		assertThat(spec(Readers.class).permits()).isEqualTo(Integer.MAX_VALUE);
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void annotationsWithDifferentPermitsForOneNameAreReported(CapturedOutput output) {
		this.overrides = Map.of("supplier", override("permits", "7"));
		List.of(FivePermits.class, ConfiguredPermits.class).forEach(methods(true)::hasLocks);
		assertThat(output).doesNotContain("permits in one");
		this.overrides = Map.of();
		List.of(FivePermits.class, ConfiguredPermits.class).forEach(methods(true)::hasLocks);
		assertThat(output).containsOnlyOnce("Lock 'supplier' has 5 permits in one annotation, but 1 in another");
	}

	@Test
	void permitsOfPropertiesAreRefusedOnAQuorum() {
		this.limits = StoreLimits.ofRedlock(Duration.ofSeconds(60));
		this.overrides = Map.of("supplier", override("permits", "2"));
		assertThatDefinitionIsRefused(ConfiguredPermits.class).withMessageContaining("It has 2 permits");
		this.overrides = Map.of();
		this.properties = Map.of("supplier.permits", "3");
		assertThatDefinitionIsRefused(ConfiguredPermits.class).withMessageContaining("It has 3 permits");
	}

	@Test
	void wrongPermitsAreRefused() {
		assertThatDefinitionIsRefused(SharedPermits.class).satisfies((ex) -> assertThat(ex.getProblem())
			.isEqualTo("Its mode is SHARED, which has no limit, but it has permits."));
		for (Class<?> type : List.of(NoPermits.class, ManyPermits.class)) {
			assertThatDefinitionIsRefused(type).satisfies((ex) -> {
				assertThat(ex.getProblem()).startsWith("Its permits must be a number from 1 to 1000000, but are '");
				assertThat(ex.getAction()).isEqualTo("Write a number in that range.");
			});
		}
	}

	@Test
	void permitsOnAQuorumAreRefusedWithTheReason() {
		this.limits = StoreLimits.ofRedlock(Duration.ofSeconds(60));
		assertThatDefinitionIsRefused(FivePermits.class).satisfies((ex) -> assertThat(ex.getProblem())
			.startsWith("It has 5 permits, but its locks are on a quorum of nodes. There, more callers could get in"));
		assertThat(spec(Readers.class).permits()).isEqualTo(Integer.MAX_VALUE);
		this.overrides = Map.of("supplier", override("permits", "1"));
		assertThat(spec(FivePermits.class).permits()).isEqualTo(1);
	}

	static class Readers {

		@DistributedLock(name = "catalogue", mode = LockMode.SHARED)
		void run() {
		}

	}

	static class FivePermits {

		@DistributedLock(name = "supplier", permits = "5")
		void run() {
		}

	}

	static class ConfiguredPermits {

		@DistributedLock(name = "supplier", permits = "${supplier.permits:1}")
		void run() {
		}

	}

	static class SharedPermits {

		@DistributedLock(name = "supplier", mode = LockMode.SHARED, permits = "5")
		void run() {
		}

	}

	static class NoPermits {

		@DistributedLock(name = "supplier", permits = "0")
		void run() {
		}

	}

	static class ManyPermits {

		@DistributedLock(name = "supplier", permits = "many")
		void run() {
		}

	}

}

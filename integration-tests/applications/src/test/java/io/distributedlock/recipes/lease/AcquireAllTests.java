package io.distributedlock.recipes.lease;

import java.util.List;

import io.distributedlock.LockLeases;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.test.TestLocks;
import io.distributedlock.test.TestLocksExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

@ExtendWith(TestLocksExtension.class)
class AcquireAllTests {

	@Test
	void workRunsUnderAllLocksAndItsFailureReleasesThem(TestLocks locks) {
		Merger merger = new Merger(locks.operations(), (from, to) -> {
			throw new IllegalStateException("held: " + locks.isHeld("report::7") + ", " + locks.isHeld("report::2"));
		});
		assertThatIllegalStateException().isThrownBy(() -> merger.merge(7, 2)).withMessage("held: true, true");
		assertThat(List.of("report::7", "report::2")).noneMatch(locks::isHeld);
	}

	@Test
	void oneBusyLockLeavesTheOtherFree(TestLocks locks) {
		locks.holdElsewhere("report::7");
		Merger merger = new Merger(locks.operations(), (from, to) -> {
			throw new IllegalStateException("must not run");
		});
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> merger.merge(7, 2));
		assertThat(locks.isHeld("report::2")).isFalse();
	}

	interface Reports {

		void merge(long from, long to);

	}

	record Merger(LockOperations locks, Reports reports) {

		void merge(long from, long to) {
			List<LockSpec> both = List.of(LockSpec.of("report", from), LockSpec.of("report", to));
			try (LockLeases leases = this.locks.acquireAll(both)) {
				this.reports.merge(from, to);
			}
		}

	}

}

package io.distributedlock.recipes.migration;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.test.TestLocks;
import io.distributedlock.test.TestLocksExtension;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests the manual's replacements for the API of ShedLock.
 */
@Tag("boot-neutral")
@ExtendWith(TestLocksExtension.class)
class ShedLockTests {

	@Test
	void replacementOfAnExecutorRunsEachNameOnceWithinItsLockAtLeastFor(TestLocks locks) {
		List<String> runs = new ArrayList<>();
		for (String name : List.of("refresh:north", "refresh:south", "refresh:north")) {
			LockConfiguration configuration = new LockConfiguration(Instant.now(), name, Duration.ofHours(2),
					Duration.ofHours(1));
			LockSpec spec = LockSpec.of("task", configuration.getName())
				.withWaitTime(Duration.ZERO)
				.withMinHold(configuration.getLockAtLeastFor());
			locks.operations().tryAcquire(spec).ifPresent((lease) -> {
				try (lease) {
					runs.add(name);
				}
			});
		}
		assertThat(runs).containsExactly("refresh:north", "refresh:south");
	}

	@Test
	void assertionOfALockPassesInsideAnyTestLock(TestLocks locks) {
		assertThatIllegalStateException().isThrownBy(LockLease::ensureCurrent);
		String key = locks.operations().execute(LockSpec.of("test"), (lease) -> LockLease.ensureCurrent().key());
		assertThat(key).isEqualTo("test");
	}

}

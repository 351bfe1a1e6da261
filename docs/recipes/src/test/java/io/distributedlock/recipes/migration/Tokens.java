package io.distributedlock.recipes.migration;

import java.time.Duration;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;

class Tokens {

	private final LockOperations locks;

	private final LockingTaskExecutor executor;

	Tokens(LockOperations locks, LockingTaskExecutor executor) {
		this.locks = locks;
		this.executor = executor;
	}

	void refresh(Runnable task, LockConfiguration configuration) {
		LockSpec spec = LockSpec.of("refresh")
			.withWaitTime(Duration.ZERO)
			.withMinHold(configuration.getLockAtLeastFor());
		this.locks.tryAcquire(spec).ifPresent((lease) -> {
			try (lease) {
				// In step 2, call task.run() instead
				this.executor.executeWithLock(task, configuration);
			}
		});
	}

}

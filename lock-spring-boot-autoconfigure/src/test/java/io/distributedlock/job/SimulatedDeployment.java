package io.distributedlock.job;

import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockStoreException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.store.JobRecordStore;
import io.distributedlock.store.LockStore;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;

/**
 * Application contexts that share a store, in simulated time. Times are minutes after
 * 06:00. In each minute, every instance executes its due tasks, and checks its jobs with
 * {@code retryFor} once.
 */
final class SimulatedDeployment implements JobRecordStore, AutoCloseable {

	static final Instant SIX = Instant.parse("2026-12-01T06:00:00Z");

	final AtomicInteger reads = new AtomicInteger();

	volatile boolean down;

	volatile boolean recordLost;

	/**
	 * Whether writing the end of a run fails, whereas a claim succeeds.
	 */
	volatile boolean refusesOutcomes;

	/**
	 * Readings hang until this completes, and fail if it fails.
	 */
	volatile CompletableFuture<Void> reachable = CompletableFuture.completedFuture(null);

	volatile Runnable beforeNextRead;

	volatile Runnable beforeNextWrite;

	private final List<Instance> instances = new ArrayList<>();

	private volatile int minute = -1;

	private volatile int second;

	final LockStore memory = TimedMemoryLocks.create(() -> now().toEpochMilli() * 1_000_000);

	private final LockStore store = (LockStore) Proxy.newProxyInstance(getClass().getClassLoader(),
			new Class<?>[] { LockStore.class }, (proxy, method, arguments) -> method.getName().equals("jobRecords")
					? this : method.invoke(this.memory, arguments));

	int minute() {
		return this.minute;
	}

	private Instant now() {
		return SIX.plus(Duration.ofMinutes(this.minute)).plusSeconds(this.second);
	}

	/**
	 * Create an instance, whose context is still to be refreshed.
	 */
	Instance add(String... properties) {
		Instance instance = new Instance(properties);
		this.instances.add(instance);
		return instance;
	}

	void until(int end) {
		while (this.minute < end) {
			skipTo(this.minute + 1);
			List.copyOf(this.instances).forEach(Instance::act);
		}
	}

	/**
	 * Set the time, without letting any instance act.
	 */
	void skipTo(int minute) {
		this.minute = minute;
		this.second = 0;
	}

	void skipSeconds(int seconds) {
		this.second += seconds;
	}

	void expireLock() {
		this.memory.forceRelease("job").toCompletableFuture().join();
	}

	@Override
	public CompletionStage<Snapshot> read(String key) {
		this.reads.incrementAndGet();
		Runnable hook = this.beforeNextRead;
		if (hook != null) {
			this.beforeNextRead = null;
			hook.run();
		}
		if (this.down) {
			return CompletableFuture.failedFuture(new LockStoreException("The store is down", null));
		}
		return this.reachable.thenCompose((reached) -> this.memory.jobRecords().read(key))
			.thenApply((found) -> this.recordLost ? new Snapshot(0, "", found.holder(), found.time()) : found);
	}

	@Override
	public CompletionStage<Boolean> write(String key, String owner, long version, String text, Duration ttl) {
		Runnable hook = this.beforeNextWrite;
		if (hook != null) {
			this.beforeNextWrite = null;
			hook.run();
		}
		if (this.refusesOutcomes && new JobRecord(text).has(JobRecord.END)) {
			return CompletableFuture.failedFuture(new LockStoreException("The store refuses the write", null));
		}
		return this.memory.jobRecords().write(key, owner, version, text, ttl);
	}

	@Override
	public void close() {
		this.instances.forEach((instance) -> instance.context.close());
	}

	static final class PlannedFailure extends RuntimeException {

	}

	final class Instance {

		final GenericApplicationContext context = new AnnotationConfigApplicationContext();

		/**
		 * By how much the clock of this instance is ahead of the store.
		 */
		volatile Duration skew = Duration.ZERO;

		/**
		 * Whether another task occupies the thread of the scheduler.
		 */
		boolean blocked;

		final ManualScheduler scheduler = new ManualScheduler(() -> now().plus(this.skew));

		private Instance(String... properties) {
			// Leases are renewed in real time, so they must outlast the simulation
			TestPropertyValues
				.of("distributed-lock.ttl=7d", "distributed-lock.response-timeout=20s",
						"distributed-lock.release-timeout=20s", "distributed-lock.job-grace-period=0",
						"spring.lifecycle.timeout-per-shutdown-phase=10ms")
				.and(properties)
				.applyTo(this.context);
			this.context.getBeanFactory().registerSingleton("store", SimulatedDeployment.this.store);
			this.context.getBeanFactory().registerSingleton("taskScheduler", this.scheduler);
			this.context.registerBean(ScheduledAnnotationBeanPostProcessor.class,
					() -> new ScheduledAnnotationBeanPostProcessor());
			this.context.registerBean(DistributedLockAutoConfiguration.class);
			JobApplication.setClock(this.context, () -> now().toEpochMilli() * 1_000_000);
		}

		JobRegistry jobs() {
			return this.context.getBean(JobRegistry.class);
		}

		void act() {
			if (this.context.isActive()) {
				executeDueTasks();
				jobs().retries().all().forEach((retry) -> retry.check(Runnable::run).join());
				executeDueTasks();
			}
		}

		private void executeDueTasks() {
			for (ManualScheduler.Entry entry : this.scheduler.entries) {
				if (!this.blocked && !entry.isDone() && !entry.due.isAfter(this.scheduler.getClock().instant())) {
					execute(entry);
				}
			}
		}

		private void execute(ManualScheduler.Entry entry) {
			this.blocked = true;
			try {
				entry.fire();
			}
			catch (PlannedFailure | LockStoreException ignored) {
				// A scheduler logs it and goes on
			}
			this.blocked = false;
			if (entry.due == null) {
				entry.complete(null);
			}
		}

	}

}

package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.store.LeaseRequest;
import org.awaitility.Awaitility;

import org.springframework.test.util.ReflectionTestUtils;

/**
 * An instance and its store in simulated time, which passes only when a test says so.
 */
final class SimulatedLocks implements AutoCloseable {

	static final String OTHER = "other@host/1:random#1";

	private static final Duration STEP = Duration.ofMillis(250);

	final StoppableClock clock = new StoppableClock();

	private final AtomicLong suspendedFor = new AtomicLong();

	final ControlledStore store = new ControlledStore(
			TimedMemoryLocks.create(() -> this.clock.nanoTime() + this.suspendedFor.get()));

	// The release time-out limits only the stop, as the store replies at once or never
	final LockTemplate template = this.clock.suspendFor(this.store,
			new LockSettings("test", Duration.ofSeconds(30), Duration.ZERO, true, null, ReleaseMode.SYNC,
					Duration.ofSeconds(20), Duration.ofMillis(10), 32, Duration.ofMinutes(2)));

	SimulatedLocks() {
		this.store.keepsNotes = true;
		this.template.start();
	}

	/**
	 * Let time pass, in which the instance attends to its leases and waiters.
	 */
	void pass(double seconds) {
		for (long left = Math.round(seconds * 1000); left > 0; left -= STEP.toMillis()) {
			this.clock.step(Duration.ofMillis(Math.min(left, STEP.toMillis())));
			runDueTasks();
		}
	}

	/**
	 * Let time pass in which this JVM stands still.
	 */
	void pause(double seconds) {
		this.clock.step(Duration.ofMillis(Math.round(seconds * 1000)));
	}

	/**
	 * Wait for the engine's background work, and let up to two seconds pass for its
	 * pauses.
	 */
	void await(Callable<Boolean> condition) {
		AtomicLong polls = new AtomicLong();
		Awaitility.await()
			.pollDelay(Duration.ZERO)
			.pollInterval(Duration.ofMillis(5))
			.atMost(Duration.ofSeconds(20))
			.until(() -> {
				boolean met = condition.call();
				if (!met && polls.incrementAndGet() <= 20) {
					pass(0.1);
				}
				return met;
			});
	}

	/**
	 * Suspend this machine, so that only the time of day and the store go on.
	 */
	void suspend(int seconds) {
		this.suspendedFor.addAndGet(Duration.ofSeconds(seconds).toNanos());
		this.clock.setDay(Duration.ofSeconds(seconds));
	}

	/**
	 * Give a lock to another instance, as after a failover. This instance gets no
	 * message.
	 */
	void giveToAnother(String key) {
		this.store.locks.release(new LeaseRequest(key, this.store.holder(key), Duration.ZERO));
		takeElsewhere(key);
	}

	/**
	 * Let another instance take a free lock.
	 */
	void takeElsewhere(String key) {
		this.store.locks.acquire(new LeaseRequest(key, OTHER, Duration.ofDays(1)), false);
	}

	/**
	 * Let that instance release the lock, which the store hands over to the first waiter.
	 */
	void releaseElsewhere(String key) {
		this.store.locks.release(new LeaseRequest(key, OTHER, Duration.ZERO));
	}

	boolean isFree(String key) {
		return this.store.holder(key) == null;
	}

	/**
	 * Run what the engine has planned until now. Its timer counts real time, so it would
	 * be late.
	 */
	private void runDueTasks() {
		LockEngine engine = ((EngineLifecycle) field(this.template, "lifecycle")).current();
		EngineServices services = (EngineServices) field(engine, "services");
		List<Object> planners = List.of(engine.watch(), field(engine, "dispatcher"), services.deadlines());
		CompletableFuture
			.runAsync(() -> planners.forEach((each) -> runIfDue(field(each, "sweep"))), services.timer().after(0))
			.join();
	}

	private void runIfDue(Object sweep) {
		Object plan = field(sweep, "plan");
		if (plan != null && field(plan, "due") instanceof Long due && due - this.clock.nanoTime() <= 0) {
			ReflectionTestUtils.invokeMethod(sweep, "run", due);
		}
	}

	private static Object field(Object owner, String name) {
		return ReflectionTestUtils.getField(owner, name);
	}

	@Override
	public void close() {
		this.store.acquire = ControlledStore.Fate.PASS;
		this.store.renew = ControlledStore.Fate.PASS;
		this.store.release = ControlledStore.Fate.PASS;
		this.store.replyToAll();
		this.template.stop();
	}

}

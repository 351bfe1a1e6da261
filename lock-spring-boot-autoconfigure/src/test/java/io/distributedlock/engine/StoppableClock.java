package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;

import io.distributedlock.store.LockStore;

/**
 * The clocks of a machine that can be suspended and of a JVM that can stand still. The
 * store has clocks of its own.
 */
public final class StoppableClock {

	/**
	 * The delay of the monotonic clock.
	 */
	private long behind;

	private long dayOffset;

	private boolean suspended;

	private long suspendedAt;

	private long suspendedAtDay;

	/**
	 * Create a template whose clocks stand still.
	 */
	public static LockTemplate suspendedTemplate(LockStore store, LockSettings settings) {
		return new StoppableClock().suspendFor(store, settings);
	}

	/**
	 * Stop both clocks, and create a template that uses them.
	 */
	public LockTemplate suspendFor(LockStore store, LockSettings settings) {
		suspend();
		return new LockTemplate(store, settings, List.of(), forEngine());
	}

	EngineRuntime forEngine() {
		return new EngineRuntime(new LockClock(this::nanoTime, this::currentTimeMillis));
	}

	synchronized long nanoTime() {
		return (this.suspended) ? this.suspendedAt : System.nanoTime() - this.behind;
	}

	synchronized long currentTimeMillis() {
		return (this.suspended) ? this.suspendedAtDay : System.currentTimeMillis() + this.dayOffset;
	}

	/**
	 * Stop both clocks. Leases are passed on among threads only for a short time, which
	 * may be too short on a busy machine. Tests that pass leases on therefore stop the
	 * clocks.
	 */
	synchronized void suspend() {
		this.suspendedAt = nanoTime();
		this.suspendedAtDay = currentTimeMillis();
		this.suspended = true;
	}

	/**
	 * Continue after a pause of this JVM only: both clocks have moved on.
	 */
	synchronized void goOn(Duration stoodStillFor) {
		this.behind -= stoodStillFor.toNanos();
		this.dayOffset += stoodStillFor.toMillis();
	}

	/**
	 * Move both clocks while they are stopped.
	 */
	public synchronized void step(Duration time) {
		this.suspendedAt += time.toNanos();
		this.suspendedAtDay += time.toMillis();
	}

}

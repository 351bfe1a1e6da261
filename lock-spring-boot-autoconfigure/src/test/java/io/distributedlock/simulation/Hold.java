package io.distributedlock.simulation;

import java.util.Objects;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.simulation.Server.Removal;
import org.jspecify.annotations.Nullable;

/**
 * The use of one {@link Lock} by one {@link Call}.
 */
final class Hold {

	final Call call;

	final Instance instance;

	final Lock lock;

	final LockSpec spec;

	final LockLease lease;

	/**
	 * The owner ID, which is empty if the lease was lost before its caller could run.
	 */
	final String owner;

	final long began;

	private final Simulation simulation;

	private boolean toldOfLoss;

	private boolean releasedInTime;

	Hold(Simulation simulation, Call call, Lock lock, LockSpec spec, LockLease lease) {
		this.simulation = simulation;
		this.call = call;
		this.instance = call.instance;
		this.lock = lock;
		this.spec = spec;
		this.lease = lease;
		this.owner = Objects.requireNonNullElse(this.instance.template.ownerOf(lease), "");
		this.began = simulation.now();
	}

	void begin() {
		this.simulation.history.add(this.call, "holds", this.lock, "as", this.owner, "with fencing token",
				this.lease.fencingToken());
		this.simulation.promises.checkBeginning(this);
		this.simulation.leaseChecks.checkBeginning(this);
		this.lock.holds.add(this);
		this.lock.allHolds.add(this);
		this.lease.onLost((lost) -> {
			this.simulation.history.add(this.call, "is told that it has lost", this.lock);
			this.toldOfLoss = true;
		});
	}

	void end() {
		this.releasedInTime = this.lease.isHeld();
		this.lock.holds.remove(this);
		this.simulation.faults.handOverBegins(this.lock);
	}

	boolean isToldOfLoss() {
		return this.toldOfLoss;
	}

	boolean wasReleasedInTime() {
		return this.releasedInTime;
	}

	/**
	 * Return whether the holder trusts its lease, and no fault has removed its lock.
	 */
	boolean isValid() {
		return this.lease.isHeld() && removal() == null;
	}

	@Nullable Removal removal() {
		return this.simulation.server.removalOf(this.owner, this.lease.fencingToken());
	}

	boolean isInStore() {
		return this.simulation.server.read(this.lock.key).holders().contains(this.owner);
	}

	boolean isExclusive() {
		return this.spec.permits() == 1;
	}

	boolean isRenewedUntilItsRelease() {
		return this.call.option != Option.NO_RENEWAL && this.call.option != Option.MAX_HOLD;
	}

	boolean beganAtItsGrant() {
		return !this.call.hasSeveralKeys() && !this.instance.wasPausedSince(this.call.began);
	}

	long validity() {
		return this.lease.remainingValidity().toNanos();
	}

	long ttl() {
		long ttl = (this.spec.ttl() != null) ? this.spec.ttl().toNanos() : this.simulation.scenario.ttl();
		return (this.spec.maxHold() != null) ? Math.min(ttl, this.spec.maxHold().toNanos()) : ttl;
	}

	/**
	 * A renewal is due at every third of the {@code ttl}, but the previous one may have
	 * been early, to share a command with others.
	 */
	long longestRenewalInterval() {
		return ttl() / 3 + Math.min(ttl() / 12, Nanos.millis(500));
	}

	@Override
	public String toString() {
		return this.call + " on " + this.lock;
	}

}

package io.distributedlock.simulation;

import java.util.Objects;

import io.distributedlock.simulation.Lock.Kind;

/**
 * How callers wait, beyond what the seven {@link Promises} say.
 */
final class WaitChecks {

	private final Simulation simulation;

	private final Scenario scenario;

	private final Stopwatch idle = new Stopwatch();

	WaitChecks(Simulation simulation) {
		this.simulation = simulation;
		this.scenario = simulation.scenario;
	}

	void check(Lock lock, long now) {
		nobodyWaitsLongForAFreeLock(lock, now);
	}

	void checkEnd(Call call, Outcome outcome) {
		long now = this.simulation.now();
		if (outcome == Outcome.ACQUIRED) {
			call.locks.forEach(this.idle::reset);
		}
		// A call with several keys retakes a lost lease without waiting, so an outage at
		// that moment ends it early
		if (outcome == Outcome.BUSY || (outcome == Outcome.UNAVAILABLE && !call.hasSeveralKeys())) {
			aCallerGivesUpOnlyAfterItsWaitTime(call, now);
		}
		if (this.simulation.faults.areOverAt(call.began)) {
			aHealthyStoreIsAvailable(call, outcome);
			maxWaitersOfZeroLetsNobodyWait(call, now);
			if (outcome == Outcome.ACQUIRED) {
				aFairLockKeepsTheOrderUnlessAWaiterGivesUp(call);
			}
		}
	}

	private void nobodyWaitsLongForAFreeLock(Lock lock, long now) {
		if (!lock.waiting.isEmpty() && this.simulation.faults.ownersLeftIn(lock) > 0) {
			lock.lastObstructed = now;
		}
		// No hint says that the turn of a dead waiter is over
		boolean undisturbed = this.simulation.faults.areOverAt(now)
				&& now > lock.lastObstructed + Promises.POLL_INTERVAL;
		long time = this.idle.measure(lock, !lock.waiting.isEmpty() && undisturbed && isFree(lock, now), now);
		if (time > this.scenario.roundTrips(10)) {
			throw new BrokenPromise("Nobody waits long for a free lock",
					lock + " has been free for " + Nanos.format(time) + " while " + lock.waiting + " wait");
		}
	}

	private boolean isFree(Lock lock, long now) {
		long holders = lock.holds.stream().filter((hold) -> hold.lease.isHeld() || hold.isInStore()).count();
		// A call with several keys holds some of them while it waits
		return holders < lock.permits() && lock.keptAt(now) == null
				&& lock.waiting.stream().noneMatch(Call::hasSeveralKeys);
	}

	private void aCallerGivesUpOnlyAfterItsWaitTime(Call call, long now) {
		if (call.option != Option.MAX_WAITERS && now - call.began < call.waitTime) {
			throw new BrokenPromise("A caller gives up only after its wait time",
					call + " has given up after " + Nanos.format(now - call.began));
		}
	}

	private void aHealthyStoreIsAvailable(Call call, Outcome outcome) {
		if (outcome == Outcome.UNAVAILABLE) {
			throw new BrokenPromise("A healthy store is available", call + " was told otherwise");
		}
	}

	private void maxWaitersOfZeroLetsNobodyWait(Call call, long now) {
		if (Objects.equals(call.specs.get(0).maxWaiters(), 0) && now - call.began > this.scenario.roundTrips(5)) {
			throw new BrokenPromise("maxWaiters of zero lets nobody wait",
					call + " has waited for " + Nanos.format(now - call.began));
		}
	}

	private void aFairLockKeepsTheOrderUnlessAWaiterGivesUp(Call call) {
		Lock lock = call.locks.get(0);
		Call first = lock.waiting.get(0);
		boolean fair = lock.kind == Kind.FAIR || lock.kind == Kind.MIN_HOLD;
		boolean undisturbed = this.simulation.faults.areOverAt(first.began) && lock.lastGivenUp < first.began
				&& lock.waiting.stream().noneMatch(Call::hasSeveralKeys);
		if (fair && undisturbed && call.began - first.began > this.scenario.roundTrips(2)) {
			throw new BrokenPromise("A fair lock keeps the order unless a waiter gives up",
					call + " has overtaken " + first + " by " + Nanos.format(call.began - first.began));
		}
	}

}

package io.distributedlock.simulation;

import java.util.List;

import io.distributedlock.engine.LockActivity;
import io.distributedlock.simulation.Server.Removal;
import io.distributedlock.store.LeaseRequest;

/**
 * The seven promises of {@code docs/reliability.md}, in their order.
 */
final class Promises {

	/**
	 * How often a waiter asks the store if it gets no hint.
	 */
	static final long POLL_INTERVAL = Nanos.seconds(1);

	/**
	 * For how long the store reserves a lock for the next waiter, who may be dead.
	 */
	private static final long RESERVATION = Nanos.millis(200);

	private final Simulation simulation;

	private final Scenario scenario;

	private final Stopwatch expired = new Stopwatch();

	private final Stopwatch abandoned = new Stopwatch();

	Promises(Simulation simulation) {
		this.simulation = simulation;
		this.scenario = simulation.scenario;
	}

	void checkBeginning(Hold hold) {
		if (hold.isValid()) {
			thereIsOneHolderAtATime(hold);
			fencingTokensRise(hold);
		}
	}

	void check(Lock lock, long now) {
		aCrashedHolderDoesNotKeepTheLock(lock, now);
		lock.waiting.forEach((call) -> everyWaitEnds(call, now));
		lock.holds.forEach((hold) -> aHolderLearnsThatItHasLostItsLock(hold, now));
		nothingIsLeftBehindInTheStore(lock, now);
	}

	private void thereIsOneHolderAtATime(Hold hold) {
		List<Hold> others = hold.lock.holds.stream().filter(Hold::isValid).toList();
		if (others.size() >= hold.spec.permits() || others.stream().anyMatch(Hold::isExclusive)) {
			throw new BrokenPromise("There is one holder at a time", hold + " has entered beside " + others);
		}
	}

	/**
	 * The key expires, and a waiter then takes it, even if it gets no hint.
	 */
	private void aCrashedHolderDoesNotKeepTheLock(Lock lock, long now) {
		String promise = "A crashed holder does not keep the lock";
		Server.Key key = this.simulation.server.read(lock.key);
		long longestTtl = Math.max(this.scenario.ttl(), Option.TTL.toNanos());
		for (Instance instance : this.simulation.instances) {
			if (instance.isDead() && key.holders().stream().allMatch(instance::owns)) {
				long expiry = instance.outages.end() + this.scenario.roundTrips(1) + longestTtl;
				if (key.expiry() > Math.max(expiry, now + RESERVATION)) {
					throw new BrokenPromise(promise, instance + " keeps " + lock + " for more than its ttl");
				}
			}
		}
		boolean unclaimed = key.holders().isEmpty() && !lock.waiting.isEmpty()
				&& lock.holds.stream().allMatch(Hold::isToldOfLoss)
				&& lock.waiting.stream().noneMatch(Call::hasSeveralKeys)
				&& lock.waiting.stream().anyMatch((call) -> call.instance.canUseTheStore());
		if (this.expired.measure(lock, unclaimed, now) > POLL_INTERVAL + this.scenario.roundTrips(3)) {
			throw new BrokenPromise(promise, lock + " is free in the store, but " + lock.waiting + " do not ask");
		}
	}

	private void everyWaitEnds(Call call, long now) {
		// Each of several keys may be requested in a batch and alone, and then released
		long lastReplies = call.hasSeveralKeys()
				? 2 * Instance.RESPONSE_TIMEOUT * call.locks.size() + Instance.RELEASE_TIMEOUT
				: Instance.RESPONSE_TIMEOUT;
		long lastRequest = Math.max(call.began + call.waitTime, call.instance.outages.endOf(Fault.PAUSE));
		if (now > lastRequest + lastReplies + 5 * Instance.MAX_LATENESS) {
			throw new BrokenPromise("Every wait ends", call + " has waited for " + Nanos.format(now - call.began));
		}
	}

	private void aHolderLearnsThatItHasLostItsLock(Hold hold, long now) {
		String promise = "A holder learns that it has lost its lock";
		long justNow = now - 3 * Instance.MAX_LATENESS;
		if (hold.isToldOfLoss() || hold.began > justNow || hold.instance.wasPausedSince(justNow) || hold.isInStore()) {
			return;
		}
		Removal removal = hold.removal();
		if (removal == null) {
			throw new BrokenPromise(promise, hold + " was not told before its key ended");
		}
		if (now > Math.max(removal.time(), hold.began) + timeToNotice(hold, removal) + this.scenario.roundTrips(4)) {
			throw new BrokenPromise(promise,
					hold + " has not noticed " + removal.cause() + " after " + Nanos.format(now - removal.time()));
		}
	}

	private long timeToNotice(Hold hold, Removal removal) {
		if (hold.instance.outages.end() > removal.time()) {
			return hold.ttl();
		}
		if (removal.cause() == Fault.FORCED_RELEASE) {
			return 0;
		}
		return hold.isRenewedUntilItsRelease() ? hold.longestRenewalInterval() : hold.ttl();
	}

	/**
	 * The store compares owner IDs, which its contract tests. But an owner ID outlives
	 * its holder if the lease is passed on, so the engine must not use it too late.
	 */
	void onlyTheHolderCanReleaseItsLock(LeaseRequest release) {
		for (Lock lock : this.simulation.locks) {
			for (Hold hold : lock.holds) {
				if (hold.owner.equals(release.owner()) && hold.isValid()) {
					throw new BrokenPromise("Only the holder can renew or release its lock",
							hold + " is still at work, but its lock is released");
				}
			}
		}
	}

	private void fencingTokensRise(Hold hold) {
		for (Hold earlier : hold.lock.allHolds) {
			// Callers that share a lock may enter in another order than that of their
			// grants
			boolean ordered = hold.isExclusive() || earlier.isExclusive() || earlier.began < hold.call.began;
			if (ordered && earlier.lease.fencingToken() >= hold.lease.fencingToken()) {
				throw new BrokenPromise("Fencing tokens rise", hold + " has no higher token than " + earlier);
			}
		}
	}

	/**
	 * This is checked all the time, because expiry would soon hide a missing release.
	 */
	private void nothingIsLeftBehindInTheStore(Lock lock, long now) {
		boolean unwanted = lock.waiting.isEmpty() && lock.holds.isEmpty() && lock.keptAt(now) == null;
		boolean left = unwanted && this.simulation.faults.areOverAt(now)
				&& this.simulation.server.ownersOf(lock).size() > this.simulation.faults.ownersLeftIn(lock);
		if (this.abandoned.measure(lock, left, now) > this.scenario.roundTrips(5)) {
			throw new BrokenPromise("Nothing is left behind",
					"nobody wants " + lock + ", but the store has " + this.simulation.server.ownersOf(lock));
		}
	}

	void nothingIsLeftBehindInTheJvm(Instance instance) {
		LockActivity activity = instance.template.activity(1);
		if (!instance.isDead() && (activity.holding() > 0 || activity.waiting() > 0 || instance.hasPlannedTasks())) {
			throw new BrokenPromise("Nothing is left behind", instance + " does not come to rest: " + activity);
		}
	}

}

package io.distributedlock.engine;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

import io.distributedlock.LockSpec;
import io.distributedlock.internal.BriefWait;

/**
 * The locks that cancelled coroutines are about to release. A cancelled caller continues
 * before the coroutine behind its proxy has ended, so it cannot do its {@link BriefWait}.
 * The next call takes that wait over, because it would otherwise be refused on account of
 * its own predecessor. The same applies to a call that has abandoned a transaction.
 */
final class ExpectedReleases {

	private final Map<String, Integer> holdersByKey = new ConcurrentHashMap<>();

	private final LockSettings settings;

	ExpectedReleases(LockSettings settings) {
		this.settings = settings;
	}

	void add(String key, CompletionStage<?> briefWait) {
		this.holdersByKey.merge(key, 1, Integer::sum);
		briefWait.whenComplete((ended, failure) -> this.holdersByKey.computeIfPresent(key,
				(same, holders) -> (holders > 1) ? holders - 1 : null));
	}

	/**
	 * Return a lock with settings that let its caller wait for an expected release.
	 */
	LockSpec allowFor(LockSpec spec) {
		if (!this.holdersByKey.containsKey(spec.key()) || Waiter.waitsWithoutLimit(spec)) {
			return spec;
		}
		Integer maxWaiters = (spec.maxWaiters() != null) ? spec.maxWaiters() : this.settings.maxWaiters();
		if (maxWaiters != null && maxWaiters == 0) {
			return spec.withMaxWaiters(1).withWaitTime(BriefWait.LIMIT);
		}
		Duration waitTime = Objects.requireNonNullElse(spec.waitTime(), this.settings.waitTime());
		return (waitTime.compareTo(BriefWait.LIMIT) < 0) ? spec.withWaitTime(BriefWait.LIMIT) : spec;
	}

}

package io.distributedlock.job;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

import org.jspecify.annotations.Nullable;

/**
 * What the calls of one {@link Firing} have done, by the key of the job. This is known
 * even if the store has lost its records, so a {@link Retry} repeats no run.
 */
final class Attempts {

	private static final int LIMIT = 10_000;

	private final Map<String, Attempt> byKey = new LinkedHashMap<>();

	private final Set<String> unconfirmed = new HashSet<>();

	private @Nullable Retry retry;

	private boolean repeatable = true;

	synchronized @Nullable Attempt last(String key) {
		return this.byKey.get(key);
	}

	/**
	 * Note that a claim is sent to the store, which may apply it without confirming it.
	 */
	synchronized void sending(String owner) {
		if (this.unconfirmed.size() < LIMIT) {
			this.unconfirmed.add(owner);
		}
	}

	synchronized boolean isUnconfirmed(String owner) {
		return this.unconfirmed.contains(owner);
	}

	synchronized void begin(String key, Attempt attempt) {
		this.unconfirmed.remove(attempt.owner);
		this.byKey.put(key, attempt);
		if (this.byKey.size() > LIMIT) {
			this.byKey.remove(this.byKey.keySet().iterator().next());
			this.repeatable = false;
		}
	}

	/**
	 * Note that a job may have run without an entry here.
	 */
	synchronized void markIncomplete() {
		this.repeatable = false;
	}

	/**
	 * Return whether the task can be executed again without repeating a run.
	 */
	synchronized boolean isRepeatable() {
		return this.repeatable;
	}

	synchronized Retry retry(Supplier<Retry> first) {
		if (this.retry == null) {
			this.retry = first.get();
		}
		return this.retry;
	}

	/**
	 * A run that has begun.
	 */
	static final class Attempt {

		final int round;

		final String owner;

		/**
		 * Whether the store has kept the lock after the release.
		 */
		volatile boolean kept;

		volatile @Nullable Throwable failure;

		Attempt(int round, String owner) {
			this.round = round;
			this.owner = owner;
		}

	}

}

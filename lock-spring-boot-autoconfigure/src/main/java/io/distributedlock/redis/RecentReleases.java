package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;

import io.distributedlock.internal.Futures;
import io.distributedlock.store.LeaseRequest;

/**
 * Repeats the latest releases on a new primary after a failover. The former primary may
 * still confirm releases after its replica was promoted. The new primary never sees those
 * releases, so it would keep the locks until their time to live ends.
 */
final class RecentReleases {

	static final int MAX_SIZE = 65_536;

	/**
	 * How long releases are remembered, counted back from the latest one. It covers the 2
	 * s within which an instance follows a promotion.
	 */
	static final long MAX_AGE = Duration.ofSeconds(3).toNanos();

	/**
	 * The delay before the releases are repeated. It lets the other instances leave the
	 * old primary before the locks become free.
	 */
	static final long DELAY = Duration.ofMillis(400).toNanos();

	static final int MAX_ATTEMPTS = 25;

	private static final int BATCH_SIZE = 1024;

	private final Function<LeaseRequest, CompletionStage<Boolean>> release;

	private final Executor later;

	private final Deque<Release> releases = new ArrayDeque<>();

	/**
	 * Create an empty list.
	 * @param release sends a release, and does not throw
	 * @param later runs a task after the {@link #DELAY}
	 */
	RecentReleases(Function<LeaseRequest, CompletionStage<Boolean>> release, Executor later) {
		this.release = release;
		this.later = later;
	}

	/**
	 * Remember a release that Redis has confirmed.
	 * @param now the time of the monotonic clock, in nanoseconds
	 */
	synchronized void add(LeaseRequest request, long now) {
		this.releases.addLast(new Release(request, now));
		while (this.releases.size() > MAX_SIZE || now - this.releases.getFirst().time() > MAX_AGE) {
			this.releases.removeFirst();
		}
	}

	/**
	 * Send the releases again, as the connection that confirmed them is being replaced.
	 */
	void repeat() {
		List<LeaseRequest> requests = requests();
		this.later.execute(() -> send(requests, 1));
	}

	private synchronized List<LeaseRequest> requests() {
		return this.releases.stream().map(Release::request).toList();
	}

	private void send(List<LeaseRequest> requests, int attempt) {
		Futures.collect(requests.stream().limit(BATCH_SIZE).map(this.release)).whenComplete((replies, failure) -> {
			if (failure == null && requests.size() > BATCH_SIZE) {
				send(requests.subList(BATCH_SIZE, requests.size()), attempt);
			}
			else if (failure != null && attempt < MAX_ATTEMPTS) {
				this.later.execute(() -> send(requests, attempt + 1));
			}
		});
	}

	private record Release(LeaseRequest request, long time) {

	}

}

package io.distributedlock.engine;

import java.time.Duration;
import java.util.Iterator;
import java.util.Queue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Sweep;
import io.distributedlock.store.LeaseRequest;

/**
 * Repeats releases for which no caller waits any more: those of acquisitions that were
 * given up without a reply, and those that the store did not confirm. Each is repeated
 * until the store replies, however long that takes, because an extended lease may last
 * long, and an abandoned place in a queue lasts while others wait there.
 * <p>
 * Memory and the number of commands are bounded.
 */
final class BackgroundReleases {

	private static final PrintableLog logger = PrintableLog.of(BackgroundReleases.class);

	private static final int MAX_PENDING = 100_000;

	private static final Duration MIN_ATTEMPT_TIMEOUT = Duration.ofSeconds(1);

	private static final int MAX_ATTEMPTS_PER_TICK = 256;

	/**
	 * During an outage, each tick repeats only this many releases, which is enough to
	 * notice when the store is back.
	 */
	private static final int MAX_ATTEMPTS_PER_TICK_IN_OUTAGE = 16;

	private static final long TICK = Duration.ofMillis(50).toNanos();

	private static final long MAX_BACKOFF = Duration.ofSeconds(1).toNanos();

	private final EngineServices services;

	private final LockClock clock;

	private final long attemptTimeout;

	private final Queue<Pending> queue = new ConcurrentLinkedQueue<>();

	private final AtomicInteger pending = new AtomicInteger();

	private final Sweep sweep;

	BackgroundReleases(EngineServices services) {
		this.services = services;
		this.clock = services.clock();
		this.sweep = new Sweep(services.timer(), this.clock::nanoTime, this::tick);
		this.attemptTimeout = Math.max(MIN_ATTEMPT_TIMEOUT.toNanos(), services.settings().responseTimeout().toNanos());
	}

	/**
	 * Release a lock, and repeat that until the store confirms it.
	 */
	void release(LeaseRequest request) {
		releaseAfter(request, 0);
	}

	/**
	 * Release a lock that the store may have to keep for a while.
	 * @param rest how long the store has to keep the lock from now on, in nanoseconds.
	 * Not positive if it need not. Until this time is over, the store is told to keep the
	 * lock, and afterwards to release it
	 */
	void releaseAfter(LeaseRequest request, long rest) {
		attempt(add(request, rest, false));
	}

	/**
	 * Release a lock whose acquisition or renewal was lost with its connection. This
	 * needs two confirmations: the store may read the lost command after the first
	 * release, which it got on a newer connection.
	 */
	void releaseUnanswered(LeaseRequest request) {
		attempt(add(request, 0, true));
	}

	/**
	 * Release a lock once more after a late reply, as the store may have read the request
	 * after the first release.
	 * <p>
	 * The timer sends this. The current thread reads the replies of the store, and its
	 * commands can overtake those of other threads. If this release overtook that of the
	 * holder, the holder would find nothing to release and report the lock as lost.
	 * @param rest as for {@link #releaseAfter}
	 * @param broken whether a request was {@linkplain #releaseUnanswered lost}
	 */
	void releaseLate(LeaseRequest request, long rest, boolean broken) {
		Pending release = add(request, rest, broken);
		if (this.services.timer().schedule(() -> attempt(release), 0) == null) {
			attempt(release);
		}
	}

	/**
	 * Return whether any release is still unconfirmed.
	 */
	boolean arePending() {
		return this.pending.get() > 0;
	}

	private Pending add(LeaseRequest request, long rest, boolean broken) {
		this.pending.incrementAndGet();
		return new Pending(request, this.clock.nanoTime(), rest, broken ? 2 : 1);
	}

	private void attempt(Pending release) {
		long rest = release.keptUntil - this.clock.nanoTime();
		CompletionStage<Boolean> attempt = this.services.timer()
			.limit(Futures.attempt(() -> send(release, rest)).copy(), this.attemptTimeout);
		attempt.whenComplete((released, failure) -> {
			if (failure != null) {
				this.services.health().failed(Futures.unwrapAll(failure));
			}
			long now = this.clock.nanoTime();
			// A release that has freed the lock is final. A lock that stays for its
			// minHold needs all confirmations, because a lost renewal could still prolong
			// it
			if ((failure != null) ? isRefused(release, Futures.unwrapAll(failure), now)
					: ((released && rest <= 0) || --release.confirmationsLeft == 0)) {
				this.pending.decrementAndGet();
				return;
			}
			release.backoff = (failure != null) ? Math.min(2 * release.backoff, MAX_BACKOFF) : MAX_BACKOFF;
			release.nextAttempt = now + release.backoff;
			this.queue.add(release);
			ensureTicking();
		});
	}

	private CompletionStage<Boolean> send(Pending release, long rest) {
		return (rest > 0) ? this.services.store().keep(release.request.withTtl(Duration.ofNanos(rest)))
				: this.services.store().release(release.request);
	}

	/**
	 * Return whether to give up: the store has refused the release for the whole time to
	 * live of the lock.
	 */
	private boolean isRefused(Pending release, Throwable failure, long now) {
		boolean refused = !isTemporary(failure) && now - release.startedAt >= release.request.ttl().toNanos();
		if (refused) {
			this.services.warnings()
				.warn(logger, "Gave up releasing lock '%s' in the background".formatted(release.request.key()),
						"refused release", failure);
		}
		return refused;
	}

	private static boolean isTemporary(Throwable failure) {
		return failure instanceof LockStoreUnavailableException || failure instanceof TimeoutException;
	}

	private void ensureTicking() {
		this.sweep.by(this.clock.nanoTime() + TICK);
	}

	private void tick() {
		dropOldest();
		long now = this.clock.nanoTime();
		int attempts = (this.services.health().failure() != null) ? MAX_ATTEMPTS_PER_TICK_IN_OUTAGE
				: MAX_ATTEMPTS_PER_TICK;
		for (Iterator<Pending> it = this.queue.iterator(); it.hasNext() && attempts > 0;) {
			Pending release = it.next();
			if (release.nextAttempt - now <= 0) {
				it.remove();
				attempt(release);
				attempts--;
			}
		}
		if (!this.queue.isEmpty()) {
			ensureTicking();
		}
	}

	/**
	 * Drop releases beyond the limit, the oldest first: their locks are the most likely
	 * to have ended by themselves.
	 */
	private void dropOldest() {
		while (this.pending.get() > MAX_PENDING && !this.queue.isEmpty()) {
			Pending oldest = this.queue.remove();
			this.pending.decrementAndGet();
			this.services.warnings()
				.warn(logger,
						("Not releasing lock '%s' in the background, as more than %d releases wait for the store. "
								+ "It stays locked until its time runs out.")
							.formatted(oldest.request.key(), MAX_PENDING),
						"dropped release");
		}
	}

	/**
	 * A release that is not confirmed yet. One thread at a time uses it, as it is either
	 * in the queue or under way.
	 */
	private static final class Pending {

		private final LeaseRequest request;

		private final long startedAt;

		private final long keptUntil;

		private int confirmationsLeft;

		private long backoff = TICK / 2;

		private long nextAttempt;

		private Pending(LeaseRequest request, long now, long rest, int confirmations) {
			this.request = request;
			this.startedAt = now;
			this.keptUntil = now + rest;
			this.confirmationsLeft = confirmations;
		}

	}

}

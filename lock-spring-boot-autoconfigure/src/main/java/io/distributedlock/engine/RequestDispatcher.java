package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Future.State;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.Sweep;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import org.jspecify.annotations.Nullable;

/**
 * Asks the store on behalf of all contenders of this JVM: at once when they start, again
 * in batches at intervals, and for all of them when messages may have been missed.
 * <p>
 * First requests pass a {@link Backlog}. A contender makes room there with its first
 * usable reply, or when it gives up after a failure. So the retries in an outage are
 * bounded.
 * <p>
 * A contender wins only by a reply of the store. A hint that its turn has come may be
 * lost, late or forged, so it is only a reason to ask at once.
 */
final class RequestDispatcher {

	/**
	 * The most contenders in one request. A longer script would delay all other commands.
	 */
	private static final int BATCH_SIZE = 128;

	/**
	 * The longest interval between two requests. Messages announce most changes, but not
	 * that a lock was deleted.
	 */
	private static final long INTERVAL = Duration.ofSeconds(1).toNanos();

	/**
	 * The maximum number of requests in that interval. If there are more contenders, the
	 * interval is longer.
	 */
	private static final int CONTENDERS_PER_INTERVAL = 2000;

	/**
	 * From this many held-back requests on, new callers may be refused. Below it they
	 * wait, for example through a failover.
	 */
	static final int LONG_BACKLOG = 10_000;

	private final EngineServices services;

	private final BackgroundReleases releases;

	private final LockClock clock;

	/**
	 * Supplies the listener, which is created later because it needs this dispatcher.
	 */
	private final Supplier<Listener> listener;

	private final ConcurrentMap<String, Contender> open = new ConcurrentHashMap<>();

	/**
	 * The calls whose replies have not been handled. A call is counted before it checks
	 * that its contenders are open, so a shutdown either sees the call or prevents it.
	 */
	private final AtomicInteger underWay = new AtomicInteger();

	private final Sweep sweep;

	private final Backlog<Contender> backlog;

	RequestDispatcher(EngineServices services, BackgroundReleases releases, Supplier<Listener> listener) {
		this.services = services;
		this.releases = releases;
		this.clock = services.clock();
		this.listener = listener;
		this.sweep = new Sweep(services.timer(), services.clock()::nanoTime, this::askDue);
		this.backlog = new Backlog<>(services.timer(), services.clock(), this::askFirst);
	}

	/**
	 * Create a contender with its own owner ID. It does not ask yet.
	 * @param waited how long the waiter that it stands for has waited
	 */
	Contender create(QueueKey queueKey, Duration waited) {
		String owner = LeaseRequest.withPermits(this.services.ownerIds().next(), queueKey.permits());
		return new Contender(queueKey, queueKey.mark() ? LeaseRequest.ofMark(owner) : owner, waited);
	}

	/**
	 * Return whether the backlog is long, and delays a request by more than the given
	 * nanoseconds.
	 */
	boolean isBehindBy(long delay, long now) {
		return hasLongBacklog() && this.backlog.delay(now) > delay;
	}

	boolean hasLongBacklog() {
		return this.backlog.size() >= LONG_BACKLOG;
	}

	/**
	 * Return whether a request has no reply yet. A shutdown must wait for it, because a
	 * late grant has to be released, even if the store has confirmed an earlier release.
	 */
	boolean hasRequestsUnderWay() {
		return this.underWay.get() > 0;
	}

	/**
	 * Send the first request of a contender as soon as there is room.
	 */
	void start(Contender contender) {
		long number = this.backlog.nextNumber();
		if (number != Backlog.NO_ROOM) {
			askFirst(contender, number);
		}
		else {
			contender.holdBack(this.clock.nanoTime());
			this.backlog.add(contender);
		}
	}

	/**
	 * Ask the store for the first time, unless the contender has been closed. From now
	 * on, it receives messages.
	 */
	private void askFirst(Contender contender, long number) {
		contender.setNumber(number);
		this.open.put(contender.request().owner(), contender);
		if (contender.isOpen()) {
			ask(contender);
		}
		else {
			this.open.remove(contender.request().owner());
		}
	}

	/**
	 * Let the timer start contenders. With a store that replies at once, each grant would
	 * otherwise start the next contender one level deeper in the stack.
	 */
	void startSoon(List<Contender> contenders) {
		this.services.timer().schedule(() -> contenders.forEach(this::start), 0);
	}

	/**
	 * Ask the store.
	 */
	void ask(Contender contender) {
		ask(contender, false);
	}

	/**
	 * Ask the store.
	 * @param hinted whether a message is the reason
	 */
	private void ask(Contender contender, boolean hinted) {
		this.underWay.incrementAndGet();
		if (contender.isClosed()) {
			this.underWay.decrementAndGet();
			return;
		}
		long sentAt = this.clock.nanoTime();
		contender.asks(sentAt, interval(contender));
		this.sweep.by(contender.nextCheck());
		CompletionStage<AcquireReply> call = this.services.store()
			.acquire(contender.latestRequest(), contender.queueKey().waits());
		CompletableFuture<AcquireReply> future = call.toCompletableFuture();
		if (future.state() == State.SUCCESS) {
			requestEnded(contender, FutureWaits.join(future), null, sentAt, hinted);
			return;
		}
		call.whenComplete((reply, failure) -> requestEnded(contender, reply, failure, sentAt, hinted));
	}

	private void requestEnded(Contender contender, AcquireReply reply, @Nullable Throwable failure, long sentAt,
			boolean hinted) {
		try {
			if (failure != null) {
				failureReceived(contender, Futures.unwrapAll(failure), sentAt);
			}
			else {
				replyReceived(contender, reply, sentAt);
			}
		}
		finally {
			this.underWay.decrementAndGet();
		}
		if (hinted && contender.hintReplyReceived()) {
			ask(contender, true);
		}
	}

	private long interval(Contender contender) {
		long interval = INTERVAL * (1 + this.open.size() / CONTENDERS_PER_INTERVAL);
		return Math.min(contender.request().ttl().toNanos() / 3, interval);
	}

	/**
	 * Stop contending: leave the queue of the store, or release the lock if it was
	 * granted meanwhile.
	 */
	void close(Contender contender) {
		boolean closed = contender.close();
		// Remove the contender only after closing it, because another thread that is
		// starting it could otherwise add it again
		this.open.remove(contender.request().owner());
		if (contender.isHeldBack()) {
			this.backlog.remove(contender);
		}
		else if (contender.failure() != null) {
			this.backlog.ended(contender.number());
		}
		if (closed && contender.mayBeKnown()) {
			release(contender);
		}
	}

	/**
	 * Ask at once for an owner because of a message.
	 * @return whether this owner still contends
	 */
	boolean hinted(String owner) {
		Contender contender = this.open.get(owner);
		if (contender == null || !contender.isOpen()) {
			return false;
		}
		if (contender.hintReceived()) {
			ask(contender, true);
		}
		return true;
	}

	/**
	 * Return the contender of an owner, or null. It may have won and be about to hand its
	 * lease to a thread.
	 */
	@Nullable Contender find(String owner) {
		return this.open.get(owner);
	}

	/**
	 * Ask for all owners soon.
	 */
	void checkAll() {
		long now = this.clock.nanoTime();
		this.open.values().forEach((contender) -> contender.checkAt(now));
		if (!this.open.isEmpty()) {
			this.sweep.by(now);
		}
	}

	private void replyReceived(Contender contender, AcquireReply reply, long sentAt) {
		if (!(reply instanceof AcquireReply.Failed)) {
			this.services.health().replied();
			this.backlog.ended(contender.number());
		}
		switch (reply) {
			case AcquireReply.Granted granted -> {
				if (contender.hasMissedItsHint()) {
					this.services.store().verifyListening();
				}
				grantReceived(contender, granted.fencingToken(), sentAt);
			}
			case AcquireReply.Busy busy -> busyReceived(contender, busy, sentAt);
			case AcquireReply.Failed failed -> failureReceived(contender, failed.failure(), sentAt);
		}
	}

	private void grantReceived(Contender contender, long fencingToken, long sentAt) {
		long now = this.clock.nanoTime();
		HeldLease lease = new HeldLease(contender, fencingToken, sentAt, now);
		if (contender.isOpen() && contender.isStale(sentAt)) {
			ask(contender);
		}
		// A grant is too late if little of its lease is left, or if this machine was
		// suspended since the request, so that the rest is unknown
		else if (!lease.isFitToEnter(now) || !this.clock.hasRunSince(sentAt)) {
			grantCameTooLate(contender, sentAt);
		}
		else if (contender.win(lease)) {
			if (!this.listener.get().granted(contender)) {
				this.releases.release(contender.request());
			}
			// Remove the contender only after its lease is in the queue, so that a
			// message about this owner always finds one of them
			this.open.remove(contender.request().owner());
		}
		else {
			releaseUnlessInUse(contender, false);
		}
	}

	private void grantCameTooLate(Contender contender, long sentAt) {
		failureReceived(contender,
				new LockStoreUnavailableException("the reply took longer than the time to live allows", null), sentAt);
	}

	private void busyReceived(Contender contender, AcquireReply.Busy busy, long sentAt) {
		if (contender.isOpen() && busy.holder().equals(contender.request().owner())) {
			// A quorum names the owner itself if it has granted an earlier request
			grantCameTooLate(contender, sentAt);
			return;
		}
		contender.busyReceived(busy, sentAt, this.clock.nanoTime(), interval(contender),
				this.services.runtime().jitter());
		if (contender.isOpen()) {
			this.listener.get().requestEndedWithoutGrant(contender);
			planCheck(contender);
		}
		else if (contender.isQueued()) {
			releaseUnlessInUse(contender, true);
		}
	}

	private void failureReceived(Contender contender, Throwable failure, long sentAt) {
		this.services.health().failed(failure);
		if (!(failure instanceof LockStoreUnavailableException unavailable)) {
			this.backlog.ended(contender.number());
			if (contender.close()) {
				this.open.remove(contender.request().owner());
				if (contender.isQueued()) {
					release(contender);
				}
				else {
					releaseAfterRefusal(contender);
				}
				this.listener.get().refused(contender, failure);
			}
			return;
		}
		contender.failureReceived(unavailable, sentAt, this.clock.nanoTime(), this.services.runtime().jitter());
		if (contender.isOpen()) {
			this.listener.get().requestEndedWithoutGrant(contender);
			planCheck(contender);
		}
		else {
			this.backlog.ended(contender.number());
			releaseUnlessInUse(contender, false);
		}
	}

	/**
	 * Release once more after a late reply, unless a thread uses the lock. The store may
	 * have read the request after the release that followed it, and so have given the
	 * owner the lock or a place in the queue again.
	 * @param busy whether the reply has named another holder
	 */
	private void releaseUnlessInUse(Contender contender, boolean busy) {
		if (contender.isClosed() || !this.listener.get().replyAfterGrant(contender, busy)) {
			this.releases.releaseLate(contender.request(), contender.restOfMinHold(this.clock.nanoTime()),
					contender.isBroken());
		}
	}

	private void release(Contender contender) {
		if (contender.isBroken()) {
			this.releases.releaseUnanswered(contender.request());
		}
		else {
			this.releases.release(contender.request());
		}
	}

	/**
	 * Release in case the request was executed: the error may be that of a proxy. If the
	 * store refuses the release as well, there is no point in repeating it.
	 */
	private void releaseAfterRefusal(Contender contender) {
		this.services.store().release(contender.request()).whenComplete((released, failure) -> {
			if (failure != null && Futures.unwrapAll(failure) instanceof LockStoreUnavailableException) {
				release(contender);
			}
		});
	}

	private void planCheck(Contender contender) {
		if (contender.isOpen()) {
			this.sweep.by(contender.nextCheck());
		}
	}

	private void askDue() {
		long now = this.clock.nanoTime();
		List<Contender> due = new ArrayList<>();
		for (Contender contender : this.open.values()) {
			if (!contender.hasAsked()) {
				// Another thread is about to send its first request
				continue;
			}
			if (contender.isCheckDue(now)) {
				contender.checkWithin(interval(contender), now);
				due.add(contender);
			}
			this.sweep.by(contender.nextCheck());
		}
		askAll(due.iterator());
	}

	/**
	 * Ask for many contenders, one batch after the other. Otherwise calls for other locks
	 * would wait for thousands of replies.
	 */
	private void askAll(Iterator<Contender> due) {
		this.underWay.incrementAndGet();
		List<Contender> batch = new ArrayList<>();
		while (due.hasNext() && batch.size() < BATCH_SIZE) {
			Contender next = due.next();
			if (next.isOpen() && next.queueKey().waits()) {
				batch.add(next);
			}
			else if (next.isOpen()) {
				// A batch would give it a place in the queue, which it would never leave
				ask(next);
			}
		}
		if (batch.size() <= 1) {
			this.underWay.decrementAndGet();
			batch.forEach(this::ask);
			return;
		}
		long sentAt = this.clock.nanoTime();
		batch.forEach((contender) -> contender.asks(sentAt, interval(contender)));
		this.services.store()
			.recheck(batch.stream().map(Contender::latestRequest).toList())
			.whenComplete((replies, failure) -> {
				repliesReceived(batch, replies, failure, sentAt);
				if (due.hasNext()) {
					this.services.timer().schedule(() -> askAll(due), 0);
				}
			})
			.whenComplete((replies, failure) -> this.underWay.decrementAndGet());
	}

	private void repliesReceived(List<Contender> batch, @Nullable List<AcquireReply> replies,
			@Nullable Throwable failure, long sentAt) {
		for (int i = 0; i < batch.size(); i++) {
			if (replies != null) {
				replyReceived(batch.get(i), replies.get(i), sentAt);
			}
			else if (failure != null) {
				failureReceived(batch.get(i), Futures.unwrapAll(failure), sentAt);
			}
		}
	}

	/**
	 * Receives the results of contenders.
	 */
	interface Listener {

		/**
		 * The contender has won the lock.
		 * @return false if no waiter wants it any more
		 */
		boolean granted(Contender contender);

		/**
		 * The lock is busy, or the reply was unusable. The contender continues.
		 */
		void requestEndedWithoutGrant(Contender contender);

		/**
		 * The store refused the request for good.
		 */
		void refused(Contender contender, Throwable failure);

		/**
		 * Another request of the contender has ended after it had won the lock.
		 * @param busy whether the store has named another holder
		 * @return whether a thread still holds the lock, or is about to enter it
		 */
		boolean replyAfterGrant(Contender contender, boolean busy);

	}

}

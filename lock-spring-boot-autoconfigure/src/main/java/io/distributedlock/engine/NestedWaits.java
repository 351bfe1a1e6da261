package io.distributedlock.engine;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockDeadlockException;
import io.distributedlock.LockException;
import io.distributedlock.deadlock.BlockedThread;
import io.distributedlock.deadlock.DeadlockDetector;
import io.distributedlock.deadlock.Wait;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Warnings;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.NoteText;
import io.distributedlock.store.RenewReply;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Shows the {@link DeadlockDetector} the threads that wait for a lock while they hold
 * others.
 */
final class NestedWaits {

	private static final Log logger = LogFactory.getLog(NestedWaits.class);

	/**
	 * Most waits are shorter, and cost nothing.
	 */
	private static final long MOMENT = Duration.ofMillis(20).toNanos();

	private final String instance;

	private final @Nullable DeadlockDetector detector;

	private final LockStore store;

	private final ThreadLeases threadLeases;

	private final LocalQueues queues;

	private final LeaseWatch watch;

	private final LockClock clock;

	private final Warnings warnings;

	private final AtomicLong count = new AtomicLong();

	NestedWaits(String instance, LockSettings settings, LockStore store, ThreadLeases threadLeases, LocalQueues queues,
			LeaseWatch watch, LockTimer timer, LockClock clock, Warnings warnings) {
		this.instance = instance;
		this.detector = settings.deadlockDetection()
				? new DeadlockDetector(instance, store.notes(), timer::schedule, settings.responseTimeout()) : null;
		this.store = store;
		this.threadLeases = threadLeases;
		this.queues = queues;
		this.watch = watch;
		this.clock = clock;
		this.warnings = warnings;
	}

	/**
	 * If the current thread holds locks, wait a moment, and then have the rest of its
	 * wait watched.
	 * @param cancel ends a wait with an error, and tells whether it had not ended before
	 */
	void watch(Waiter waiter, BiPredicate<Waiter, LockException> cancel) throws InterruptedException {
		DeadlockDetector watching = this.detector;
		if (watching == null || waiter.isClaimed() || this.threadLeases.isEmpty()
				|| waiter.remaining(this.clock.nanoTime()) <= MOMENT || waiter.awaitEnd(MOMENT)) {
			return;
		}
		Blocked blocked = new Blocked(waiter, cancel);
		if (!blocked.leases.isEmpty()) {
			watching.add(blocked);
			waiter.whenEnded(() -> watching.remove(blocked));
		}
	}

	private final class Blocked implements BlockedThread {

		private final long number = NestedWaits.this.count.incrementAndGet();

		private final String thread = Thread.currentThread().getName();

		private final Map<String, HeldLease> leases = new HashMap<>();

		private final Waiter waiter;

		private final BiPredicate<Waiter, LockException> cancel;

		private final String wants;

		private final Wait.Rank rank;

		private final @Nullable String method;

		Blocked(Waiter waiter, BiPredicate<Waiter, LockException> cancel) {
			this.waiter = waiter;
			this.cancel = cancel;
			this.wants = NoteText.field(waiter.key());
			this.rank = new Wait.Rank(waiter.spec().isOptional(),
					NestedWaits.this.clock.timeOfDayAt(waiter.startedAt()),
					TimeUnit.NANOSECONDS.toMillis(waiter.remaining(waiter.startedAt())));
			this.method = (waiter.spec().method() != null) ? waiter.spec().method() : CurrentCall.method();
			NestedWaits.this.threadLeases.held()
				.filter((lease) -> !lease.key().equals(waiter.key()))
				.forEach((lease) -> this.leases.put(NoteText.field(lease.key()), lease));
		}

		@Override
		public String wants() {
			return this.wants;
		}

		@Override
		public boolean isBlocked() {
			return !this.waiter.isClaimed() && !this.waiter.isOverdue(now())
					&& NestedWaits.this.queues.holder(this.waiter, now()) != null;
		}

		@Override
		public Set<String> holds() {
			return this.leases.keySet();
		}

		@Override
		public boolean holdsAny(Set<String> keys) {
			return leasesOf(keys).findAny().isPresent();
		}

		private Stream<HeldLease> leasesOf(Set<String> keys) {
			Set<String> fewer = (keys.size() < this.leases.size()) ? keys : this.leases.keySet();
			return fewer.stream()
				.filter(keys::contains)
				.map(this.leases::get)
				.filter(Objects::nonNull)
				.filter((lease) -> lease.isAttached() && lease.isHeld(now()));
		}

		@Override
		public CompletionStage<Wait> describe(Set<String> keys) {
			return confirm(leasesOf(keys).toList()).thenCombine(permits(),
					(holds, permits) -> new Wait(NestedWaits.this.instance, this.number, this.rank, this.thread,
							this.method, this.wants, permits, permits < this.waiter.queueKey().permits(),
							TimeUnit.NANOSECONDS.toMillis(this.waiter.remaining(now())), holds));
		}

		/**
		 * Ask the store, as a holder may not know yet that its lock was deleted.
		 */
		private CompletionStage<List<Wait.Hold>> confirm(List<HeldLease> held) {
			if (held.isEmpty()) {
				return CompletableFuture.completedStage(List.of());
			}
			return NestedWaits.this.watch
				.renewOrLose(held, held.stream().map((lease) -> lease.checkRequest(now())).toList())
				.thenApply((replies) -> IntStream.range(0, held.size())
					.filter((i) -> replies.get(i) == RenewReply.RENEWED)
					.mapToObj((i) -> hold(held.get(i)))
					.toList());
		}

		private Wait.Hold hold(HeldLease lease) {
			Duration limit = lease.queueKey().limit();
			// A lease may have been extended beyond its time to live
			long left = (limit != null) ? Math.max(limit.minusNanos(now() - lease.acquiredAt()).toMillis(),
					lease.remainingValidity(now()).toMillis()) : Long.MAX_VALUE;
			return new Wait.Hold(NoteText.field(lease.key()), lease.method(), lease.queueKey().permits() == 1, left);
		}

		/**
		 * Return how many holders keep the thread out. A reader cannot pass a writer in
		 * the queue, so the strictest waiter ahead of it counts.
		 */
		private CompletionStage<Integer> permits() {
			int own = this.waiter.queueKey().permits();
			Contender contender = (own > 1) ? NestedWaits.this.queues.contenderFor(this.waiter) : null;
			if (contender == null) {
				return CompletableFuture.completedStage(own);
			}
			return StoreCalls.call(NestedWaits.this.store, this.waiter.key(), LockStore::inspect).thenApply((state) -> {
				int ahead = Math.max(state.waiters().indexOf(contender.request().owner()), 0);
				return state.waiters().stream().limit(ahead).mapToInt(LeaseRequest::permits).reduce(own, Math::min);
			}).exceptionally((failure) -> own);
		}

		@Override
		public void goFirst() {
			NestedWaits.this.queues.prefer(this.waiter);
		}

		@Override
		public void giveWay(List<LockDeadlockException.Link> cycle) {
			long now = now();
			SeenHolder holder = NestedWaits.this.queues.holder(this.waiter, now);
			LockDeadlockException deadlock = new LockDeadlockException(this.waiter.key(),
					Duration.ofNanos(now - this.waiter.startedAt()), (holder != null) ? holder.describe(now) : null,
					ThreadLeases.keys(this.leases.values().stream()), cycle);
			this.waiter.heldBy(holder);
			if (this.cancel.test(this.waiter, deadlock)) {
				NestedWaits.this.warnings.warn(logger, "Ended a deadlock: " + deadlock.getMessage(),
						"deadlock " + this.waiter.name());
			}
		}

		private long now() {
			return NestedWaits.this.clock.nanoTime();
		}

	}

}

package io.distributedlock.deadlock;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.LockDeadlockException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import io.distributedlock.store.NoteStore;
import io.distributedlock.store.NoteText;
import io.distributedlock.watch.Holding;
import io.distributedlock.watch.LockView;
import io.distributedlock.watch.WaitWatcher;
import io.distributedlock.watch.Waiting;
import org.jspecify.annotations.Nullable;

/**
 * Passes the threads that wait for a lock while they hold others to the
 * {@link DeadlockDetector}, and carries out its decisions.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class NestedWaits implements WaitWatcher {

	private static final PrintableLog logger = PrintableLog.of(NestedWaits.class);

	/**
	 * The detector sees a wait only after this time. Most waits are shorter, so they cost
	 * nothing.
	 */
	private static final long FIRST_CHECK_DELAY = Duration.ofMillis(100).toNanos();

	private static final Pattern LIBRARY = Pattern.compile(
			"java\\..*|io\\.distributedlock\\.(((engine|integration|transaction)\\.)?[^.]+|deadlock\\.NestedWaits.*)");

	private final LockView view;

	private final DeadlockDetector detector;

	private final Warnings warnings;

	private final AtomicLong count = new AtomicLong();

	private final Set<Waiting> watched = ConcurrentHashMap.newKeySet();

	/**
	 * The waiters for which another caller gives way.
	 */
	private final Set<Waiting> survivors = ConcurrentHashMap.newKeySet();

	/**
	 * Create a watcher.
	 * @param view the waiters and holders
	 * @param notes carries the reports, or null to find deadlocks within this instance
	 * only
	 * @param timer runs the search
	 * @param timeout how long to wait for the store
	 * @param warnings reports the deadlocks
	 */
	public NestedWaits(LockView view, @Nullable NoteStore notes, LockTimer timer, Duration timeout, Warnings warnings) {
		this.view = view;
		this.detector = new DeadlockDetector(view.instance(), notes, timer::scheduleWithRetry, timeout, warnings);
		this.warnings = warnings;
	}

	@Override
	public long look(Waiting waiting) {
		if (this.watched.contains(waiting) || otherLeases(waiting).findAny().isEmpty()) {
			return NEVER;
		}
		long waited = this.view.nanoTime() - waiting.startedAt();
		if (waited < FIRST_CHECK_DELAY) {
			return FIRST_CHECK_DELAY - waited;
		}
		Blocked blocked = new Blocked(waiting);
		this.watched.add(waiting);
		this.detector.add(blocked);
		waiting.whenEnded(() -> {
			this.detector.remove(blocked);
			this.watched.remove(waiting);
		});
		return NEVER;
	}

	private Stream<Holding> otherLeases(Waiting waiting) {
		return this.view.heldByCurrentThread().filter((lease) -> !lease.key().equals(waiting.key()));
	}

	@Override
	public @Nullable Waiting goesFirst(Waiting first) {
		if (this.survivors.isEmpty() || this.survivors.stream().noneMatch((each) -> each.key().equals(first.key()))) {
			return null;
		}
		Waiting next = first;
		while (next != null && (next.hasEnded() || !this.survivors.contains(next))) {
			next = next.next();
		}
		return next;
	}

	/**
	 * Return the method that has called this library. Only blocked threads look it up,
	 * because walking the stack is too slow for every acquisition.
	 */
	private static @Nullable String callingMethod() {
		return StackWalker.getInstance()
			.walk((frames) -> frames.filter((frame) -> !LIBRARY.matcher(frame.getClassName()).matches()).findFirst())
			.map((frame) -> frame.getClassName() + "." + frame.getMethodName())
			.orElse(null);
	}

	/**
	 * The wait of one thread, as the detector sees it. It is created on the thread that
	 * waits, and then used by the timer.
	 */
	private final class Blocked implements BlockedThread {

		private final LockView view = NestedWaits.this.view;

		private final long number = NestedWaits.this.count.incrementAndGet();

		private final String thread = NoteText.field(Thread.currentThread().getName());

		private final List<String> heldKeys = this.view.keysOfCurrentThread();

		private final Map<String, Holding> leases = new HashMap<>();

		private final Waiting waiting;

		private final String wants;

		private final Wait.Rank rank;

		private final @Nullable String method;

		Blocked(Waiting waiting) {
			LockSpec spec = waiting.spec();
			this.waiting = waiting;
			this.wants = NoteText.field(waiting.key());
			this.rank = new Wait.Rank(spec.isOptional(), this.view.timeOfDayAt(waiting.startedAt()),
					TimeUnit.NANOSECONDS.toMillis(waiting.remaining(waiting.startedAt())));
			this.method = (spec.method() != null) ? spec.method() : callingMethod();
			otherLeases(waiting).forEach((lease) -> this.leases.put(NoteText.field(lease.key()), lease));
		}

		@Override
		public String wants() {
			return this.wants;
		}

		@Override
		public boolean isBlocked() {
			return this.view.isKeptOut(this.waiting);
		}

		@Override
		public Set<String> holds() {
			return this.leases.keySet();
		}

		@Override
		public boolean holdsAny(Set<String> keys) {
			return leasesOf(keys).findAny().isPresent();
		}

		private Stream<Holding> leasesOf(Set<String> keys) {
			Set<String> fewer = (keys.size() < this.leases.size()) ? keys : this.leases.keySet();
			long now = this.view.nanoTime();
			return fewer.stream()
				.filter(keys::contains)
				.flatMap((key) -> Stream.ofNullable(this.leases.get(key)))
				.filter((lease) -> lease.thread() != null && !lease.remainingValidity(now).isZero());
		}

		@Override
		public CompletionStage<Wait> describe(Set<String> keys) {
			return this.view.confirm(leasesOf(keys).toList())
				.thenCombine(this.view.permitsFor(this.waiting),
						(held, permits) -> new Wait(this.view.instance(), this.number, this.rank, this.thread,
								this.method, this.wants, permits, permits < this.waiting.spec().permits(),
								TimeUnit.NANOSECONDS.toMillis(this.waiting.remaining(this.view.nanoTime())),
								held.stream().map(this::hold).toList()));
		}

		private Wait.Hold hold(Holding lease) {
			Duration left = this.view.timeUntilExpiry(lease);
			return new Wait.Hold(NoteText.field(lease.key()), lease.method(), lease.permits() == 1,
					(left != null) ? left.toMillis() : Long.MAX_VALUE);
		}

		@Override
		public void goFirst() {
			if (NestedWaits.this.survivors.add(this.waiting)) {
				this.waiting.whenEnded(() -> NestedWaits.this.survivors.remove(this.waiting));
			}
		}

		@Override
		public void giveWay(List<LockDeadlockException.Link> cycle) {
			LockNotAcquiredException reported = this.view.giveWay(this.waiting, (waited,
					holder) -> new LockDeadlockException(this.waiting.key(), waited, holder, this.heldKeys, cycle));
			if (reported != null) {
				NestedWaits.this.warnings.warn(logger, "Ended a deadlock: " + reported.getMessage(),
						"deadlock " + this.waiting.spec().name());
			}
		}

	}

}

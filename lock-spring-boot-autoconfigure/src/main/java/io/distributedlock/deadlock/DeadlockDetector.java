package io.distributedlock.deadlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.ObjLongConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.LockStoreException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import io.distributedlock.store.NoteStore;
import org.jspecify.annotations.Nullable;

/**
 * Ends deadlocks. While threads of this instance are blocked, it works in rounds: examine
 * them, {@link ReportExchange exchange reports} with the instances that they wait for,
 * and search the {@link WaitGraph}. Each instance in a cycle waits for all the others, so
 * all of them find it.
 * <p>
 * Reports are from different moments, so a deadlock in them is only a suspicion. It is
 * confirmed when each instance in it has read a later report of this instance, and then
 * still reports the same waits. So they all existed at once. Only the instance of the
 * victim acts.
 * <p>
 * All steps run on the thread of the timer.
 */
final class DeadlockDetector {

	private static final PrintableLog logger = PrintableLog.of(DeadlockDetector.class);

	private static final long MIN_PAUSE = Duration.ofMillis(10).toNanos();

	private static final long PAUSE_FOR_NEW_WAIT = Duration.ofMillis(50).toNanos();

	private static final long MAX_PAUSE = Duration.ofMillis(200).toNanos();

	/**
	 * A thread that holds more locks than this is reported only under those that other
	 * threads want.
	 */
	private static final int MAX_REPORTS_PER_THREAD = 100;

	private static final int MAX_REPORTS = 2000;

	private static final int MAX_WAITS = 2000;

	private final Set<BlockedThread> threads = ConcurrentHashMap.newKeySet();

	private final String instance;

	private final @Nullable ReportExchange exchange;

	private final ObjLongConsumer<Runnable> timer;

	private final Duration timeout;

	private final Warnings warnings;

	private final AtomicBoolean active = new AtomicBoolean();

	private volatile boolean arrived;

	private long round;

	private long pause = MIN_PAUSE;

	private Reading others = new Reading();

	/**
	 * The round in which each member of a suspected deadlock was first seen in it.
	 */
	private Map<String, Long> suspected = Map.of();

	/**
	 * Create a detector.
	 * @param instance the unique name of this instance
	 * @param notes carries the reports, or null to find deadlocks within this instance
	 * only
	 * @param timer runs a task after some nanoseconds, always on the same thread
	 * @param timeout how long to wait for the store
	 * @param warnings reports unexpected exceptions
	 */
	DeadlockDetector(String instance, @Nullable NoteStore notes, ObjLongConsumer<Runnable> timer, Duration timeout,
			Warnings warnings) {
		this.instance = instance;
		this.timer = timer;
		this.exchange = (notes != null)
				? new ReportExchange(instance, notes, this::onTimer, timeout, (ex) -> recover(ex, List.of())) : null;
		this.timeout = timeout;
		this.warnings = warnings;
	}

	/**
	 * Watch a wait until it is removed.
	 * @param thread the thread that waits
	 */
	void add(BlockedThread thread) {
		this.threads.add(thread);
		this.arrived = true;
		activate();
	}

	/**
	 * Forget a wait.
	 * @param thread the thread whose wait has ended
	 */
	void remove(BlockedThread thread) {
		this.threads.remove(thread);
	}

	private void activate() {
		if (!this.threads.isEmpty() && this.active.compareAndSet(false, true)) {
			onTimer(this::runRound);
		}
	}

	private void onTimer(Runnable task) {
		this.timer.accept(task, 0);
	}

	private void runRound() {
		this.round++;
		this.pause = Math.min(this.pause * 3 / 2, MAX_PAUSE);
		this.arrived = false;
		CompletionStage<Long> search = Futures.attempt(this::search);
		search.exceptionally((failure) -> recover(failure, 0L)).thenAccept((owed) -> {
			long first = Math.max(MIN_PAUSE, Math.min(owed, ReportExchange.TTL.toNanos() / 3));
			this.timer.accept(() -> rest(first), first);
		});
	}

	/**
	 * Search once, and return the pause in nanoseconds that the load on the store calls
	 * for.
	 */
	private CompletionStage<Long> search() {
		List<BlockedThread> blocked = this.threads.stream().filter(BlockedThread::isBlocked).toList();
		Set<String> wanted = blocked.stream()
			.map(BlockedThread::wants)
			.distinct()
			.limit(MAX_WAITS)
			.collect(Collectors.toSet());
		return examine(blocked, wanted)
			.thenComposeAsync((own) -> exchange(blocked, wanted, own).thenApplyAsync((read) -> {
				if (read.hasNewsSince(this.others)) {
					this.pause = MIN_PAUSE;
				}
				this.others = read;
				decide(own);
				return read.pause();
			}, this::onTimer), this::onTimer);
	}

	/**
	 * Log the failure of a step, and go on with a substitute for its result. A failure of
	 * the store gets no warning, because the callers of locks report it.
	 */
	private <T> T recover(Throwable failure, T substitute) {
		Throwable cause = Futures.unwrapAll(failure);
		if (cause instanceof LockStoreException || cause instanceof TimeoutException) {
			logger.debug("The search for deadlocks has failed", cause);
		}
		else {
			String message = "The search for deadlocks has failed, and may miss some. Report this as a bug: " + cause;
			// After a shutdown, the timer drops this task
			onTimer(() -> this.warnings.warnWithTrace(logger, message, "search for deadlocks", cause));
		}
		return substitute;
	}

	/**
	 * Pause until the next round, or stop if nothing is left to do. The pause has short
	 * steps, so that a new wait can end it early.
	 */
	private void rest(long rested) {
		if (this.threads.isEmpty() && (this.exchange == null || !this.exchange.hasReports())) {
			this.active.set(false);
			activate();
		}
		else if (this.threads.isEmpty() || rested >= this.pause || (this.arrived && rested >= PAUSE_FOR_NEW_WAIT)) {
			runRound();
		}
		else {
			this.timer.accept(() -> rest(rested + MIN_PAUSE), MIN_PAUSE);
		}
	}

	/**
	 * Describe the blocked threads that hold a lock that a blocked thread wants. No other
	 * thread can be in a cycle.
	 */
	private CompletionStage<Map<Wait, BlockedThread>> examine(List<BlockedThread> blocked, Set<String> wantedHere) {
		Set<String> wanted = new HashSet<>(wantedHere);
		wanted.addAll(this.others.wanted());
		wanted.addAll(this.others.wantedByCommonKey());
		Map<Wait, BlockedThread> own = new ConcurrentHashMap<>();
		Stream<CompletionStage<Void>> replies = blocked.stream()
			.filter((thread) -> thread.holdsAny(wanted))
			.limit(MAX_WAITS)
			.map((thread) -> thread.describe(wanted).thenAccept((wait) -> own.put(wait, thread)));
		return LockTimer.SHARED.limit(Futures.allOf(replies), this.timeout.toNanos())
			.handle((_, failure) -> Map.copyOf((failure != null) ? recover(failure, own) : own));
	}

	/**
	 * Write the reports of this instance, and read those of the others. Under each lock
	 * of a blocked thread, the report names the lock that the thread wants. Under a lock
	 * that is wanted itself, it also describes the whole wait.
	 */
	private CompletionStage<Reading> exchange(List<BlockedThread> blocked, Set<String> wanted,
			Map<Wait, BlockedThread> own) {
		if (this.exchange == null) {
			return CompletableFuture.completedStage(new Reading());
		}
		Map<String, Report> reports = new HashMap<>();
		for (Wait wait : own.keySet()) {
			for (Wait.Hold hold : wait.holds()) {
				Report report = reports.computeIfAbsent(hold.key(), (key) -> new Report(new HashSet<>(),
						new ArrayList<>(), !this.suspected.isEmpty(), this.others.suspecting()));
				report.wanted().add(wait.key());
				report.waits().add(wait.withOnly(hold));
			}
		}
		boolean complete = true;
		for (BlockedThread thread : blocked) {
			Set<String> holds = thread.holds();
			if (holds.size() > MAX_REPORTS_PER_THREAD || reports.size() + holds.size() > MAX_REPORTS) {
				complete = false;
			}
			else {
				holds.forEach((held) -> reports
					.computeIfAbsent(held, (key) -> new Report(new HashSet<>(), List.of(), false, Map.of()))
					.wanted()
					.add(thread.wants()));
			}
		}
		Set<String> common = new HashSet<>();
		if (!complete) {
			common.addAll(wanted);
			common.addAll(this.others.wanted());
		}
		return this.exchange.exchange(this.round, reports, wanted, common);
	}

	private void decide(Map<Wait, BlockedThread> own) {
		List<Wait> waits = new ArrayList<>();
		own.forEach((wait, thread) -> {
			if (thread.isBlocked()) {
				waits.add(wait);
			}
		});
		waits.addAll(this.others.waits());
		Map<String, Long> before = this.suspected;
		this.suspected = new HashMap<>();
		for (WaitGraph.Deadlock deadlock : WaitGraph.deadlocks(waits)) {
			this.pause = MIN_PAUSE;
			deadlock.cycle().stream().skip(1).map(own::get).filter(Objects::nonNull).forEach(BlockedThread::goFirst);
			BlockedThread victim = own.get(deadlock.victim());
			if (victim != null) {
				long since = deadlock.members()
					.stream()
					.mapToLong((wait) -> before.getOrDefault(wait.id(), this.round))
					.max()
					.orElseThrow();
				if (deadlock.members().stream().allMatch((wait) -> examinedIn(wait) > since)) {
					victim.giveWay(deadlock.links());
				}
				else {
					deadlock.members().forEach((wait) -> this.suspected.put(wait.id(), since));
				}
			}
		}
	}

	/**
	 * Return the latest round of this instance that had begun when a wait was examined.
	 */
	private long examinedIn(Wait wait) {
		return wait.instance().equals(this.instance) ? this.round : this.others.examinedIn(wait, this.instance);
	}

}

package io.distributedlock.once;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.InternalApi;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.engine.Retries;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.once.OnceFor.Mark;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.function.SingletonSupplier;

/**
 * Reads the marks of an application, and has a {@link MarkWriter} write them. Every stage
 * ends within a time limit, and may do so on a thread of the store.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Marks {

	/**
	 * How long the look before the lock may take. It may fail, because the look under the
	 * lock decides. In an outage, it must not cost a caller much more than its wait time.
	 */
	private static final Duration PEEK_TIMEOUT = Duration.ofMillis(250);

	private static final Optional<Duration> FOR_UNKNOWN_TIME = Optional.of(Duration.ZERO);

	/**
	 * The marks of calls that have returned but still await their outcome, with the
	 * fencing tokens of their leases. Only a caller that enters the same lease can meet
	 * one, so the store need not know them.
	 */
	private final Map<String, Long> expected = new ConcurrentHashMap<>();

	private final MarkWriter writer;

	private final Supplier<LockOperations> operations;

	private final SingletonSupplier<CommitWatch> commits;

	/**
	 * Create the marks. No bean is used before the first call.
	 * @param operations supplies the locks
	 * @param beans has the {@link CommitWatch}, if any
	 */
	public Marks(Supplier<LockOperations> operations, BeanFactory beans) {
		this.operations = operations;
		this.writer = new MarkWriter(operations);
		this.commits = SingletonSupplier
			.of(() -> beans.getBeanProvider(CommitWatch.class).getIfAvailable(() -> CommitWatch.NONE));
	}

	/**
	 * Log the successes that are not stored, when the application context closes.
	 */
	public void close() {
		this.writer.close();
	}

	CommitWatch commits() {
		return this.commits.obtain();
	}

	MarkWriter writer() {
		return this.writer;
	}

	/**
	 * Return the retries of a call that begins now, for the shortest of its wait times.
	 * @return the retries, or null if the call has to {@link #probe}
	 */
	@Nullable Retries retries(List<Mark> marks) {
		if (!(this.operations.get() instanceof LockTemplate template)) {
			return null;
		}
		Comparator<LockSpec> byWaitTime = Comparator
			.comparing((lock) -> Objects.requireNonNullElse(lock.waitTime(), template.defaultWaitTime()));
		return template.retries(marks.stream().map(Mark::lock).min(byWaitTime).orElseThrow());
	}

	/**
	 * Look for marks without holding their locks.
	 * @param start when the call began, by {@link System#nanoTime()}
	 * @return a stage that fails only with a {@link DuplicateCallException}
	 */
	CompletableFuture<Void> peek(List<Mark> marks, long start) {
		if (!(this.operations.get() instanceof LockTemplate template) || !template.isRunning()) {
			return CompletableFuture.completedFuture(null);
		}
		return LockTimer.SHARED.limit(look(marks, start, (mark) -> read(template, mark)), PEEK_TIMEOUT.toNanos())
			.exceptionally((failure) -> {
				if (Futures.unwrapAll(failure) instanceof DuplicateCallException duplicate) {
					throw duplicate;
				}
				return null;
			});
	}

	/**
	 * Look for marks under their locks. This can fail although the locks were just
	 * granted: in a Cluster, a mark may be on another server.
	 * @param leases the leases of the caller, by their keys
	 * @param start when the call began, by {@link System#nanoTime()}
	 * @return a stage that fails with a {@link DuplicateCallException}, or with the
	 * failure of the store
	 */
	CompletableFuture<Void> check(List<Mark> marks, Map<String, LockLease> leases, long start,
			@Nullable Retries retries) {
		LockOperations locks = this.operations.get();
		Supplier<CompletableFuture<Void>> attempt = () -> look(marks, start, (mark) -> {
			Long token = this.expected.get(mark.spec().key());
			if (token != null && token == fencingToken(mark, leases)) {
				return CompletableFuture.completedFuture(FOR_UNKNOWN_TIME);
			}
			return (retries != null && locks instanceof LockTemplate template) ? readInTime(template, mark, retries)
					: probe(locks, mark);
		});
		if (retries == null) {
			return attempt.get();
		}
		// Leave the method half of the time that its leases have now. A lease that is
		// renewed never falls that low
		Duration half = validity(leases).dividedBy(2);
		return retries.repeatAsync(attempt, () -> validity(leases).compareTo(half) > 0);
	}

	private static Duration validity(Map<String, LockLease> leases) {
		return leases.values().stream().map(LockLease::remainingValidity).min(Duration::compareTo).orElseThrow();
	}

	/**
	 * Read all marks, so that the exception can tell whether some keys are new.
	 * @param reading returns how long a mark lasts, or empty if there is none
	 */
	private CompletableFuture<Void> look(List<Mark> marks, long start,
			Function<Mark, CompletionStage<Optional<Duration>>> reading) {
		Findings findings = new Findings();
		return Batches.forAll(marks, (mark) -> {
			// A pending mark of this instance counts, although the store may still lack
			// it
			CompletionStage<Optional<Duration>> left = this.writer.isPending(mark)
					? CompletableFuture.completedFuture(Optional.of(mark.time())) : reading.apply(mark);
			return left.thenAccept((time) -> findings.add(mark, time.orElse(null)));
		}).handle((all, failure) -> {
			findings.refuseDuplicate(start);
			if (failure != null) {
				throw new CompletionException(Futures.unwrap(failure));
			}
			return null;
		});
	}

	private CompletionStage<Optional<Duration>> readInTime(LockTemplate template, Mark mark, Retries retries) {
		return LockTimer.SHARED
			.limit(read(template, mark), retries.timeout().toNanos())
			.exceptionallyCompose((failure) -> CompletableFuture.failedFuture((Futures
				.unwrapAll(failure) instanceof TimeoutException) ? new LockStoreUnavailableException(
						"It is unknown whether %s has already run for lock '%s': the store gave no reply in time. Check the store."
							.formatted(mark.method(), mark.lock().key()),
						failure) : failure));
	}

	private static CompletableFuture<Optional<Duration>> read(LockTemplate template, Mark mark) {
		return template.store().timeLeft(mark.spec().key()).toCompletableFuture();
	}

	/**
	 * Look for a mark by trying to acquire it. This is for other {@link LockOperations}
	 * than ours, which may be unable to inspect a lock.
	 * <p>
	 * A failed probe is not repeated, because it may have left a lock that looks like the
	 * mark. The call would be refused as a duplicate, or its own mark would not be
	 * stored.
	 */
	private static CompletionStage<Optional<Duration>> probe(LockOperations locks, Mark mark) {
		return locks.tryAcquireAsync(mark.spec().withWaitTime(Duration.ZERO).withTtl(Duration.ofSeconds(1)))
			.thenCompose(
					(lease) -> lease.isPresent() ? lease.get().releaseAsync().thenApply((ended) -> Optional.empty())
							: CompletableFuture.completedFuture(FOR_UNKNOWN_TIME));
	}

	void expect(List<Mark> marks, Map<String, LockLease> leases) {
		marks.forEach((mark) -> this.expected.put(mark.spec().key(), fencingToken(mark, leases)));
	}

	void forget(List<Mark> marks, Map<String, LockLease> leases) {
		marks.forEach((mark) -> this.expected.remove(mark.spec().key(), fencingToken(mark, leases)));
	}

	private static long fencingToken(Mark mark, Map<String, LockLease> leases) {
		LockLease lease = leases.get(mark.lock().key());
		return (lease != null) ? lease.fencingToken() : 0;
	}

	/**
	 * The replies to one look, which arrive in any order.
	 */
	private static final class Findings {

		private final List<String> newKeys = new ArrayList<>();

		private @Nullable Mark found;

		private boolean timeIsKnown;

		/**
		 * Calls are refused until the last of their marks has ended.
		 */
		private Duration longest = Duration.ZERO;

		synchronized void add(Mark mark, @Nullable Duration time) {
			if (time == null) {
				this.newKeys.add(mark.lock().key());
				return;
			}
			if (time.compareTo(this.longest) > 0) {
				this.longest = time;
			}
			// The lowest key is reported, whichever reply comes first, because the key
			// decides which annotation handles the duplicate
			if (this.found == null || mark.lock().key().compareTo(this.found.lock().key()) < 0) {
				this.found = mark;
				this.timeIsKnown = !time.isZero();
			}
		}

		synchronized void refuseDuplicate(long start) {
			if (this.found != null) {
				throw new DuplicateCallException(this.found.lock().key(), this.found.method(),
						Duration.ofNanos(System.nanoTime() - start), this.timeIsKnown ? this.longest : null,
						this.newKeys);
			}
		}

	}

}

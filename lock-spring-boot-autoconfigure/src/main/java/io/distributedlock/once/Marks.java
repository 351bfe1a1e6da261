package io.distributedlock.once;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.InternalApi;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.internal.Futures;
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
	 * Return the looks of a call that begins now.
	 */
	Looks looks(List<Mark> marks) {
		LockOperations locks = this.operations.get();
		long start = System.nanoTime();
		if (locks instanceof LockTemplate template) {
			return new StoreLooks(this, template, marks, start);
		}
		return (leases) -> find(marks, leases, start, (mark) -> probe(locks, mark));
	}

	/**
	 * Read all marks, so that the exception can tell whether some keys are new.
	 * @param leases the leases that the caller has so far, by their keys
	 * @param start when the call began, by {@link System#nanoTime()}
	 * @param reading returns how long a mark lasts in the store, or empty if there is
	 * none
	 * @return a stage that fails with a {@link DuplicateCallException}, or with the
	 * failure of the store
	 */
	CompletableFuture<Void> find(List<Mark> marks, Map<String, LockLease> leases, long start,
			Function<Mark, CompletionStage<Optional<Duration>>> reading) {
		Findings findings = new Findings();
		return Batches.forAll(marks, (mark) -> {
			Optional<Duration> known = knownHere(mark, leases);
			CompletionStage<Optional<Duration>> left = known.isPresent() ? CompletableFuture.completedFuture(known)
					: reading.apply(mark);
			return left.thenAccept((time) -> findings.add(mark, time.orElse(null)));
		}).handle((all, failure) -> {
			findings.refuseDuplicate(start);
			if (failure != null) {
				throw new CompletionException(Futures.unwrap(failure));
			}
			return null;
		});
	}

	/**
	 * Return how long a mark of this instance lasts that the store may still lack.
	 */
	private Optional<Duration> knownHere(Mark mark, Map<String, LockLease> leases) {
		if (this.writer.isPending(mark)) {
			return Optional.of(mark.time());
		}
		Long token = leases.isEmpty() ? null : this.expected.get(mark.spec().key());
		return (token != null && token == fencingToken(mark, leases)) ? FOR_UNKNOWN_TIME : Optional.empty();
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

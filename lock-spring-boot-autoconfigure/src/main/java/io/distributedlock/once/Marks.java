package io.distributedlock.once;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import io.distributedlock.LockLeases;
import io.distributedlock.LockOperations;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Warnings;
import io.distributedlock.once.OnceFor.Mark;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.function.SingletonSupplier;

/**
 * Reads and writes the marks of an application. Every stage ends within a time limit, and
 * may do so on a thread of the store.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Marks {

	private static final Log logger = LogFactory.getLog(Marks.class);

	/**
	 * A look without the lock only spares a duplicate its wait, so an outage must not
	 * cost a caller much more than its wait time.
	 */
	private static final Duration PEEK_TIMEOUT = Duration.ofMillis(250);

	/**
	 * The marks of calls that have returned but still await their outcome, with the
	 * fencing tokens of their leases. Only a caller that enters the same lease can meet
	 * one, so the store need not know them.
	 */
	private final Map<String, Long> expected = new ConcurrentHashMap<>();

	private final Warnings warnings = new Warnings();

	private final Supplier<LockOperations> operations;

	private final SingletonSupplier<LockSettings> settings;

	private final SingletonSupplier<CommitWatch> commits;

	/**
	 * Create the marks. No bean is used before the first call.
	 * @param operations supplies the locks
	 * @param beans has the settings of the locks and the {@link CommitWatch}, if any
	 */
	public Marks(Supplier<LockOperations> operations, BeanFactory beans) {
		this.operations = operations;
		this.settings = SingletonSupplier
			.of(() -> beans.getBeanProvider(LockSettings.class).getIfUnique(LockSettings::defaults));
		this.commits = SingletonSupplier
			.of(() -> beans.getBeanProvider(CommitWatch.class).getIfAvailable(() -> CommitWatch.NONE));
	}

	Runnable watchCommits(MethodInvocation invocation, OnceCall call) {
		return this.commits.obtain().watch(invocation, call);
	}

	/**
	 * Look for marks without holding their locks.
	 * @return a stage that fails only with a {@link DuplicateCallException}
	 */
	CompletableFuture<Void> peek(List<Mark> marks) {
		if (!(this.operations.get() instanceof LockTemplate template) || !template.isRunning()) {
			return CompletableFuture.completedFuture(null);
		}
		return LockTimer.SHARED
			.limit(forAll(marks, (mark) -> read(template, mark, System.nanoTime())), PEEK_TIMEOUT.toNanos())
			.exceptionally((failure) -> {
				if (Futures.unwrapAll(failure) instanceof DuplicateCallException duplicate) {
					throw duplicate;
				}
				return null;
			});
	}

	/**
	 * Look for marks under their locks.
	 * @param tokens the fencing tokens of the caller, by the keys of its locks
	 * @param start when the call began, by {@link System#nanoTime()}
	 * @return a stage that fails with a {@link DuplicateCallException}, or with the
	 * failure of the store
	 */
	CompletableFuture<Void> check(List<Mark> marks, Map<String, Long> tokens, long start) {
		LockOperations locks = this.operations.get();
		return forAll(marks, (mark) -> {
			Long token = this.expected.get(mark.spec().key());
			if (token != null && token.equals(tokens.get(mark.lock().key()))) {
				throw duplicate(mark, start, null);
			}
			return (locks instanceof LockTemplate template) ? readInTime(template, mark, start)
					: probe(locks, mark, start);
		});
	}

	private CompletionStage<?> readInTime(LockTemplate template, Mark mark, long start) {
		return LockTimer.SHARED.limit(read(template, mark, start), this.settings.obtain().responseTimeout().toNanos())
			.exceptionallyCompose((failure) -> CompletableFuture.failedFuture((Futures
				.unwrapAll(failure) instanceof TimeoutException) ? new LockStoreUnavailableException(
						"It is unknown whether %s has already run for lock '%s': the store gave no reply in time. Try again later."
							.formatted(mark.method(), mark.lock().key()),
						failure) : failure));
	}

	private static CompletableFuture<Void> read(LockTemplate template, Mark mark, long start) {
		return template.state(mark.spec().key()).thenAccept((state) -> {
			if (state.holder() != null) {
				throw duplicate(mark, start, state.remaining());
			}
		}).toCompletableFuture();
	}

	/**
	 * Other operations than ours need not be able to inspect a lock.
	 */
	private static CompletionStage<?> probe(LockOperations locks, Mark mark, long start) {
		return locks.tryAcquireAsync(mark.spec().withWaitTime(Duration.ZERO).withTtl(Duration.ofSeconds(1)))
			.thenCompose((lease) -> lease.orElseThrow(() -> duplicate(mark, start, null)).releaseAsync());
	}

	private static DuplicateCallException duplicate(Mark mark, long start, @Nullable Duration remaining) {
		return new DuplicateCallException(mark.lock().key(), mark.method(), Duration.ofNanos(System.nanoTime() - start),
				remaining);
	}

	void expect(List<Mark> marks, Map<String, Long> tokens) {
		marks.forEach((mark) -> this.expected.put(mark.spec().key(), tokens.getOrDefault(mark.lock().key(), 0L)));
	}

	void forget(List<Mark> marks, Map<String, Long> tokens) {
		marks.forEach((mark) -> this.expected.remove(mark.spec().key(), tokens.getOrDefault(mark.lock().key(), 0L)));
	}

	/**
	 * Leave marks. The work is done, so a failure must not reach its caller.
	 * @return a stage that does not fail
	 */
	CompletableFuture<Void> write(List<Mark> marks) {
		LockOperations locks = this.operations.get();
		return forAll(marks, (mark) -> locks.throttleAsync(mark.spec(), mark.time())).exceptionally((failure) -> {
			Mark first = marks.get(0);
			this.warnings.warn(logger,
					"%s has succeeded for lock '%s', but that could not be stored, so a duplicate may run: %s"
						.formatted(first.method(), LockException.printable(first.lock().key()),
								Futures.reason(failure)),
					first.method());
			return null;
		});
	}

	/**
	 * Send a request for each mark, in batches, until one fails.
	 */
	private static CompletableFuture<Void> forAll(List<Mark> marks, Function<Mark, CompletionStage<?>> request) {
		CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
		for (int from = 0; from < marks.size(); from += LockLeases.MAX_BATCH) {
			List<Mark> batch = marks.subList(from, Math.min(from + LockLeases.MAX_BATCH, marks.size()));
			all = all.thenCompose((before) -> CompletableFuture.allOf(batch.stream()
				.map((mark) -> request.apply(mark).toCompletableFuture())
				.toArray(CompletableFuture[]::new)));
		}
		return all;
	}

}

package io.distributedlock.transaction;

import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

import io.distributedlock.LockException;
import io.distributedlock.interceptor.call.SubscriptionScope.InnerScopes;
import io.distributedlock.internal.Warnings;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

import org.springframework.transaction.reactive.TransactionContext;

/**
 * The reactive transactions that begin under the locks of one subscription. If the
 * subscriber cancels, their commit or rollback continues, and the locks must outlast it.
 * <p>
 * Spring tells nothing outside a transaction about it. But it puts each transaction into
 * the context that it gets from its subscriber, so that context records them.
 */
final class InnerTransactions implements InnerScopes {

	private static final Log logger = LogFactory.getLog(InnerTransactions.class);

	private static final Duration CHECK_INTERVAL = Duration.ofMillis(5);

	/**
	 * A transaction that is cancelled while it begins may never complete.
	 */
	private static final Duration MAX_WAIT = Duration.ofSeconds(30);

	/**
	 * Weak, as a long subscription may run any number of transactions.
	 */
	private final Set<TransactionContext> begun = Collections.newSetFromMap(new WeakHashMap<>(2));

	private final Warnings warnings;

	/**
	 * The transaction around the subscription. An inner one uses its context, and
	 * suspends it.
	 */
	private @Nullable ReactiveTransactionLocks around;

	InnerTransactions(Warnings warnings) {
		this.warnings = warnings;
	}

	@Override
	public Context watch(Context context) {
		TransactionContext outer = context.getOrDefault(TransactionContext.class, null);
		ReactiveTransactionLocks locks = (outer != null) ? ReactiveTransactionLocks.find(outer) : null;
		synchronized (this) {
			this.around = locks;
		}
		return new Recording(context, (locks != null) ? outer : null);
	}

	@Override
	public @Nullable CompletionStage<?> whenEnded(String key) {
		if (!areOpen()) {
			return null;
		}
		return whenFalse(this::areOpen, CHECK_INTERVAL).timeout(MAX_WAIT, Mono.fromRunnable(() -> this.warnings.warn(
				logger,
				("Releasing lock '%s' although a transaction that began under it has not completed %d s after the call "
						+ "ended. If it still commits, the next holder may miss its changes. Check the database.")
					.formatted(LockException.printable(key), MAX_WAIT.toSeconds()),
				"open transaction")))
			.toFuture();
	}

	private synchronized boolean areOpen() {
		return (this.around != null && this.around.isSuspended())
				|| this.begun.stream().anyMatch(TransactionContext::isActualTransactionActive);
	}

	private synchronized void add(TransactionContext transaction) {
		this.begun.add(transaction);
	}

	/**
	 * Check a state of a transaction until it is over. Spring sends no signal then.
	 */
	static Mono<Long> whenFalse(BooleanSupplier state, Duration interval) {
		return Flux.interval(interval).onBackpressureDrop().filter((tick) -> !state.getAsBoolean()).next();
	}

	/**
	 * A context that records the transactions that are put into it, or into one that is
	 * derived from it.
	 */
	private final class Recording implements Context {

		private final Context content;

		private final @Nullable TransactionContext outer;

		Recording(Context content, @Nullable TransactionContext outer) {
			this.content = content;
			this.outer = outer;
		}

		@Override
		public Context put(Object key, Object value) {
			if (value instanceof TransactionContext transaction && transaction != this.outer) {
				add(transaction);
			}
			return new Recording(this.content.put(key, value), this.outer);
		}

		@Override
		public Context putAll(ContextView other) {
			return new Recording(this.content.putAll(other), this.outer);
		}

		@Override
		public Context delete(Object key) {
			return new Recording(this.content.delete(key), this.outer);
		}

		@Override
		@SuppressWarnings("TypeParameterUnusedInFormals")
		public <T> T get(Object key) {
			return this.content.get(key);
		}

		@Override
		public boolean hasKey(Object key) {
			return this.content.hasKey(key);
		}

		@Override
		public int size() {
			return this.content.size();
		}

		@Override
		public Stream<Map.Entry<Object, Object>> stream() {
			return this.content.stream();
		}

		@Override
		public String toString() {
			return this.content.toString();
		}

	}

}

package io.distributedlock.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.test.scheduler.VirtualTimeScheduler;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.reactive.AbstractReactiveTransactionManager;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.ResourceHolderSupport;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests a reactive transaction that keeps a lock, and is cancelled during an inner one.
 */
@Tag("internals")
class CancelledSuspensionTests {

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final VirtualTimeScheduler time = VirtualTimeScheduler.getOrSet();

	private final Connection outer = new Connection();

	private final Connection inner = new Connection();

	private final Transactions manager = new Transactions(this.outer, this.inner);

	CancelledSuspensionTests() {
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(this.context);
		this.context.register(Stock.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
	}

	@AfterEach
	void close() {
		VirtualTimeScheduler.reset();
		this.context.close();
	}

	@ParameterizedTest(name = "inner one commits: {0}")
	@ValueSource(booleans = { false, true })
	void lockIsReleasedAfterTimeForTheInnerTransactionIfTheOuterOneEndsFirst(boolean commits) {
		start(commits ? Mono.empty() : Mono.never()).dispose();
		this.outer.reply.tryEmitEmpty();
		Patience.await().until(() -> this.time.getScheduledTaskCount() > 0);
		this.time.advanceTimeBy(Duration.ofSeconds(29));
		assertThat(isHeld()).isTrue();
		this.inner.reply.tryEmitEmpty();
		awaitRelease();
	}

	@Test
	void lockIsReleasedIfTheOuterTransactionEndsWhileTheInnerOneClosesItsConnection() {
		start(Mono.never()).dispose();
		this.inner.reply.tryEmitEmpty();
		this.outer.reply.tryEmitEmpty();
		this.inner.closed.tryEmitEmpty();
		awaitRelease();
	}

	@Test
	@Tag("full")
	void lockOutlastsTheCommitIfNothingIsCancelled() {
		start(Mono.empty());
		assertStillHeld();
		this.inner.reply.tryEmitEmpty();
		assertStillHeld();
		this.inner.closed.tryEmitEmpty();
		assertStillHeld();
		assertThat(this.outer.isSynchronizedWithTransaction()).isFalse();
		this.outer.reply.tryEmitEmpty();
		awaitRelease();
	}

	/**
	 * Start a transaction that has another synchronization, takes a lock, and then runs
	 * an inner transaction.
	 */
	private Disposable start(Mono<Void> innerWork) {
		Mono<?> synchronize = TransactionSynchronizationManager.forCurrentTransaction()
			.doOnNext((current) -> current.registerSynchronization(new TransactionSynchronization() {
			}));
		Mono<Void> apart = TransactionalOperator
			.create(this.manager, new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_REQUIRES_NEW))
			.transactional(innerWork);
		Disposable call = TransactionalOperator.create(this.manager)
			.transactional(synchronize.then(this.context.getBean(Stock.class).reserve()).then(apart))
			.subscribe();
		// The store in memory grants a free lock on the thread of the subscriber
		assertThat(this.manager.pool).isEmpty();
		return call;
	}

	private void assertStillHeld() {
		AtomicInteger checks = new AtomicInteger();
		UnreportedEnd probe = UnreportedEnd.watch(new Object(), () -> checks.incrementAndGet() < 0, Thread::yield);
		Patience.await().until(() -> checks.get() >= 3);
		probe.cancel();
		this.time.advanceTimeBy(Duration.ofMinutes(1));
		assertThat(isHeld()).isTrue();
	}

	private void awaitRelease() {
		Patience.await().until(() -> {
			this.time.advanceTimeBy(Duration.ofSeconds(1));
			return !isHeld();
		});
	}

	private boolean isHeld() {
		return this.context.getBean(LockOperations.class).inspect(LockSpec.of("stock")).held();
	}

	static class Stock {

		@DistributedLock(name = "stock")
		Mono<Void> reserve() {
			return Mono.empty();
		}

	}

	/**
	 * A connection whose commit or rollback, and whose close, wait for the test.
	 */
	private static final class Connection extends ResourceHolderSupport {

		private final Sinks.Empty<Void> reply = Sinks.empty();

		private final Sinks.Empty<Void> closed = Sinks.empty();

	}

	private static final class Transaction {

		private boolean existing;

		private Connection connection;

	}

	/**
	 * Binds and clears its connections in the order of {@code R2dbcTransactionManager}.
	 */
	private static final class Transactions extends AbstractReactiveTransactionManager {

		private final List<Connection> pool;

		Transactions(Connection... pool) {
			this.pool = new ArrayList<>(List.of(pool));
		}

		@Override
		protected Object doGetTransaction(TransactionSynchronizationManager synchronizations) {
			Transaction transaction = new Transaction();
			transaction.existing = synchronizations.hasResource(this);
			return transaction;
		}

		@Override
		protected boolean isExistingTransaction(Object transaction) {
			return ((Transaction) transaction).existing;
		}

		@Override
		protected Mono<Void> doBegin(TransactionSynchronizationManager synchronizations, Object transaction,
				TransactionDefinition definition) {
			return Mono.fromRunnable(() -> {
				Connection connection = this.pool.remove(0);
				((Transaction) transaction).connection = connection;
				synchronizations.bindResource(this, connection);
			});
		}

		@Override
		protected Mono<Object> doSuspend(TransactionSynchronizationManager synchronizations, Object transaction) {
			return Mono.fromSupplier(() -> synchronizations.unbindResource(this));
		}

		@Override
		protected Mono<Void> doResume(TransactionSynchronizationManager synchronizations, Object transaction,
				Object suspended) {
			return Mono.fromRunnable(() -> synchronizations.bindResource(this, suspended));
		}

		@Override
		protected Mono<Void> doCommit(TransactionSynchronizationManager synchronizations,
				GenericReactiveTransaction status) {
			return ((Transaction) status.getTransaction()).connection.reply.asMono();
		}

		@Override
		protected Mono<Void> doRollback(TransactionSynchronizationManager synchronizations,
				GenericReactiveTransaction status) {
			return ((Transaction) status.getTransaction()).connection.reply.asMono();
		}

		@Override
		protected Mono<Void> doCleanupAfterCompletion(TransactionSynchronizationManager synchronizations,
				Object transaction) {
			return Mono.defer(() -> {
				Connection connection = ((Transaction) transaction).connection;
				synchronizations.unbindResource(this);
				connection.clear();
				return connection.closed.asMono();
			});
		}

	}

}

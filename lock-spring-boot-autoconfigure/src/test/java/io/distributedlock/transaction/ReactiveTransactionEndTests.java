package io.distributedlock.transaction;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.transaction.ReactiveTransactionScopesTests.RecordingTransactions;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.test.scheduler.VirtualTimeScheduler;
import reactor.util.context.Context;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionContextManager;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests that a lock outlasts a reactive transaction, however that ends.
 */
@Tag("internals")
class ReactiveTransactionEndTests {

	private final SlowTransactions manager = new SlowTransactions();

	private final TransactionalOperator transaction = TransactionalOperator.create(this.manager);

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final Stock stock;

	ReactiveTransactionEndTests() {
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(this.context);
		this.context.registerBean(SlowTransactions.class, () -> this.manager);
		this.context.register(Transactions.class, Stock.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.stock = this.context.getBean(Stock.class);
	}

	@AfterEach
	void close() {
		this.context.close();
	}

	@Test
	void lockOutlastsTheCommitOfACancelledCall() {
		assertHeldUntilTheReply(this.stock.sell(Mono.empty()).subscribe());
	}

	@Test
	void callThatIsShieldedAsAWholeFinishesUnderItsLock() {
		Sinks.Empty<Void> work = Sinks.empty();
		this.stock.sell(work.asMono()).cache().subscribe().dispose();
		assertThat(work.currentSubscriberCount()).isOne();
		assertHeldUntilTheReply(work::tryEmitEmpty);
	}

	@Test
	void lockOutlastsTheCommitOfACancelledJob() {
		Sinks.Empty<Void> work = Sinks.empty();
		Disposable run = this.stock.count(work.asMono()).subscribe();
		Patience.await().until(() -> work.currentSubscriberCount() > 0);
		work.tryEmitEmpty();
		assertHeldUntilTheReply(LockSpec.of("count", 1), run);
	}

	@Test
	void lockOutlastsTheRollbackOfACancelledCall() {
		assertHeldUntilTheReply(this.stock.sell(Mono.never()).subscribe());
	}

	@Test
	void lockOutlastsATransactionThatBeginsLaterInTheCall() {
		Sinks.Empty<Void> start = Sinks.empty();
		Flux<Integer> body = start.asMono()
			.thenMany(this.transaction.transactional(Flux.just(1)).contextWrite(Context.of("tenant", "a")));
		Disposable call = this.stock.locked(body).subscribe();
		awaitHeld(true);
		start.tryEmitEmpty();
		assertHeldUntilTheReply(call);
	}

	@Test
	void lockOutlastsATransactionThatTheCallCancelsItself() {
		Flux<Integer> first = this.transaction.transactional(Flux.just(1).concatWith(Mono.never())).take(1);
		assertThat(this.stock.locked(first).blockLast(Duration.ofSeconds(20))).isEqualTo(1);
		assertHeldUntilTheReply(() -> {
		});
	}

	@Test
	void lockOutlastsItsOwnTransactionButNotTheOneAroundIt() {
		Sinks.One<String> timeout = Sinks.one();
		Disposable outer = this.transaction
			.transactional(this.stock.sellAlone().timeout(timeout.asMono(), Mono.empty()).then(Mono.never()))
			.subscribe();
		assertHeldUntilTheReply(() -> timeout.tryEmitValue("now"));
		outer.dispose();
	}

	@Test
	void lockOutlastsANestedCommitIfTheRollbackOfACancelledCallEndsFirst() {
		VirtualTimeScheduler time = VirtualTimeScheduler.getOrSet();
		try (OwnLog log = new OwnLog()) {
			Disposable call = this.stock.sell(nested()).subscribe();
			this.manager.reply = Sinks.empty();
			this.manager.reply.tryEmitEmpty();
			call.dispose();
			time.advanceTimeBy(Duration.ofSeconds(29));
			LockSpec briefly = LockSpec.of("stock").withWaitTime(Duration.ofMillis(50));
			assertThat(this.context.getBean(LockOperations.class).tryAcquire(briefly).map(LockLease::release))
				.isEmpty();
			// Spring never reports the end of that commit
			time.advanceTimeBy(Duration.ofSeconds(1));
			awaitHeld(false);
			assertThat(log.warnings()).singleElement().asString().contains("'stock'", "has not completed 30 s after");
		}
		finally {
			VirtualTimeScheduler.reset();
		}
	}

	@Test
	void nestedCommitThatHasEndedDoesNotDelayTheRelease() {
		this.manager.reply.tryEmitEmpty();
		this.stock.sell(nested().then(nested())).block(Duration.ofSeconds(20));
		assertThat(isHeld()).isFalse();
	}

	private Mono<Void> nested() {
		return TransactionalOperator
			.create(this.manager, new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_REQUIRES_NEW))
			.transactional(Mono.empty());
	}

	@Test
	void lockInsideATransactionOutlastsLaterSynchronizations() {
		this.manager.reply.tryEmitEmpty();
		List<Boolean> held = new CopyOnWriteArrayList<>();
		this.transaction.transactional(this.stock.sell(Mono.empty()).then(register(new TransactionSynchronization() {

			@Override
			public Mono<Void> afterCompletion(int status) {
				return Mono.fromRunnable(() -> held.add(isHeld()));
			}

		}))).block();
		assertThat(held).containsExactly(true);
		assertThat(isHeld()).isFalse();
	}

	@Test
	void lockInsideATransactionIsReleasedIfAnotherSynchronizationFailsAfterTheCommit() {
		this.manager.reply.tryEmitEmpty();
		Mono<Void> body = this.stock.sell(Mono.empty()).then(register(new TransactionSynchronization() {

			@Override
			public Mono<Void> afterCommit() {
				return Mono.error(new IllegalStateException("after the commit"));
			}

		}));
		assertThatIllegalStateException().isThrownBy(this.transaction.transactional(body)::block);
		awaitHeld(false);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void lockInsideATransactionOutlastsTheCleanupAfterACheckedException(boolean ofDriver) {
		this.manager.reply.tryEmitError(new IOException());
		Mono<Void> body = this.stock.sell(Mono.empty()).then(register(new TransactionSynchronization() {

			@Override
			public Mono<Void> beforeCommit(boolean readOnly) {
				return ofDriver ? Mono.empty() : Mono.error(new IOException());
			}

		}));
		VirtualTimeScheduler time = VirtualTimeScheduler.getOrSet();
		try {
			assertThatException().isThrownBy(this.transaction.transactional(body)::block)
				.withCauseInstanceOf(IOException.class);
			Patience.await().until(() -> time.getScheduledTaskCount() > 0);
			time.advanceTimeBy(Duration.ofMillis(1999));
			assertThat(isHeld()).isTrue();
			Patience.await().until(() -> {
				time.advanceTimeBy(Duration.ofMillis(1));
				return !isHeld();
			});
		}
		finally {
			VirtualTimeScheduler.reset();
		}
	}

	@Test
	@Tag("full")
	void suspendedTransactionIsNotTakenForOneThatHasEnded() {
		this.manager.reply.tryEmitEmpty();
		Sinks.Empty<Void> work = Sinks.empty();
		Mono<Void> apart = TransactionalOperator
			.create(this.manager, new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_NOT_SUPPORTED))
			.transactional(work.asMono());
		VirtualTimeScheduler time = VirtualTimeScheduler.getOrSet();
		AtomicInteger checks = new AtomicInteger();
		UnreportedEnd probe = UnreportedEnd.watch(new Object(), () -> checks.incrementAndGet() < 0, Thread::yield);
		try {
			this.transaction.transactional(this.stock.sell(Mono.empty()).then(apart)).subscribe();
			Patience.await().until(() -> work.currentSubscriberCount() > 0);
			checks.set(0);
			Patience.await().until(() -> checks.get() >= 3);
			time.advanceTimeBy(Duration.ofMinutes(1));
			assertThat(isHeld()).isTrue();
			work.tryEmitEmpty();
			awaitHeld(false);
		}
		finally {
			probe.cancel();
			VirtualTimeScheduler.reset();
		}
	}

	@Test
	void lockedCodeHasTheContextOfItsCallerAndTransactionsOfItsOwn() {
		this.manager.reply.tryEmitEmpty();
		Flux<Object> transactions = Flux.range(0, 2)
			.concatMap((i) -> this.transaction.transactional(TransactionContextManager.currentContext()));
		assertThat(this.stock.locked(transactions).collectList().block()).hasSize(2).doesNotHaveDuplicates();
		Flux<String> read = Flux.deferContextual((view) -> Flux.just(view.get("a") + "," + view.hasKey("b")));
		assertThat(this.stock.locked(read.contextWrite((inner) -> inner.delete("b")))
			.contextWrite(Context.of("a", 1, "b", 2))
			.blockLast()).isEqualTo("1,false");
		assertThat(isHeld()).isFalse();
	}

	@Test
	void lossOfTheLockAroundATransactionPreventsItsCommit() {
		this.manager.reply.tryEmitEmpty();
		Mono<Void> lose = Mono.fromCompletionStage(() -> this.context.getBean(LockTemplate.class).forceRelease("stock"))
			.then(Mono.fromRunnable(() -> awaitHeld(false)));
		List<Integer> ends = new CopyOnWriteArrayList<>();
		Mono<Void> body = register(new TransactionSynchronization() {

			@Override
			public Mono<Void> afterCompletion(int status) {
				return Mono.fromRunnable(() -> ends.add(status));
			}

		}).then(lose);
		for (Mono<Void> call : List.of(this.stock.sell(body),
				this.stock.locked(this.transaction.transactional(body.flux())).then())) {
			assertThatExceptionOfType(LockLostException.class).isThrownBy(call::block)
				.withMessageContainingAll("rolled back", "released by force");
		}
		assertThat(ends).containsExactly(TransactionSynchronization.STATUS_ROLLED_BACK,
				TransactionSynchronization.STATUS_ROLLED_BACK);
	}

	@Test
	void lossOfALockThatATransactionKeepsPreventsItsCommit() {
		this.manager.reply.tryEmitEmpty();
		Mono<Void> body = this.stock.locked(Flux.empty())
			.then(Mono.fromCompletionStage(() -> this.context.getBean(LockTemplate.class).forceRelease("stock")))
			.then(Mono.fromRunnable(() -> awaitHeld(false)));
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.transaction.transactional(body)::block)
			.withMessageStartingWith("The transaction was rolled back");
	}

	private void assertHeldUntilTheReply(Disposable cancellation) {
		assertHeldUntilTheReply(LockSpec.of("stock"), cancellation);
	}

	private void assertHeldUntilTheReply(LockSpec lock, Disposable cancellation) {
		// The store in memory grants a free lock on the thread of the subscriber
		assertThat(isHeld()).isTrue();
		cancellation.dispose();
		LockSpec briefly = lock.withWaitTime(Duration.ofMillis(50));
		assertThat(this.context.getBean(LockOperations.class).tryAcquire(briefly).map(LockLease::release)).isEmpty();
		this.manager.reply.tryEmitEmpty();
		awaitHeld(false);
	}

	private static Mono<Void> register(TransactionSynchronization synchronization) {
		return TransactionSynchronizationManager.forCurrentTransaction()
			.doOnNext((current) -> current.registerSynchronization(synchronization))
			.then();
	}

	private void awaitHeld(boolean held) {
		Awaitility.await().pollInterval(Duration.ofMillis(5)).until(() -> isHeld() == held);
	}

	private boolean isHeld() {
		return this.context.getBean(LockTemplate.class).activity(0).holding() > 0;
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement(proxyTargetClass = true)
	static class Transactions {

	}

	static class Stock {

		@ScheduledLock(name = "count", key = "1")
		@Transactional
		Mono<Void> count(Mono<Void> body) {
			return body;
		}

		@DistributedLock(name = "stock")
		@Transactional
		Mono<Void> sell(Mono<Void> body) {
			return body;
		}

		@DistributedLock(name = "stock")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		Mono<Void> sellAlone() {
			return Mono.empty();
		}

		@DistributedLock(name = "stock")
		<T> Flux<T> locked(Flux<T> body) {
			return body;
		}

	}

	/**
	 * Transactions whose commit and rollback wait for a reply.
	 */
	static class SlowTransactions extends RecordingTransactions {

		private volatile Sinks.Empty<Void> reply = Sinks.empty();

		@Override
		protected Mono<Void> doCommit(TransactionSynchronizationManager synchronizations,
				GenericReactiveTransaction status) {
			return this.reply.asMono();
		}

		@Override
		protected Mono<Void> doRollback(TransactionSynchronizationManager synchronizations,
				GenericReactiveTransaction status) {
			return this.reply.asMono();
		}

	}

}

package io.distributedlock.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests for callers of locks that use up a pool of three connections.
 */
@Timeout(60)
@Tag("internals")
class ConnectionPoolTests {

	private static final LockSpec LOCK = LockSpec.of("stock", 1);

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private final HikariDataSource pool = new HikariDataSource();

	private final DataSourceTransactionManager manager = new DataSourceTransactionManager(this.pool);

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final List<String> order = new CopyOnWriteArrayList<>();

	private final List<Future<?>> calls = new ArrayList<>();

	private final CompletableFuture<Void> proceed = new CompletableFuture<>();

	private LockTemplate locks;

	@BeforeEach
	void start(TestInfo test) {
		if (test.getTags().contains("unguarded")) {
			TestPropertyValues.of("distributed-lock.transaction.pool-guard=false").applyTo(this.context);
		}
		this.pool.setJdbcUrl("jdbc:h2:mem:pool");
		this.pool.setPoolName("orders");
		this.pool.setMaximumPoolSize(3);
		TestPropertyValues.of("distributed-lock.store=memory", "distributed-lock.wait-time=20s").applyTo(this.context);
		this.context.registerBean(DataSourceTransactionManager.class, () -> this.manager);
		this.context.register(Transactions.class, Stock.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.locks = this.context.getBean(LockTemplate.class);
	}

	@AfterEach
	void stop() {
		this.proceed.complete(null);
		this.threads.shutdownNow();
		this.context.close();
		this.pool.close();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void waitersWithAConnectionGoFirstWhileThePoolIsExhausted(boolean heldElsewhere) {
		// Other settings make another queue, so the store grants the lock
		try (LockLease lease = this.locks.acquireAsync(heldElsewhere ? LOCK.withTtl(Duration.ofMinutes(1)) : LOCK)
			.join()) {
			queueUp(() -> locked(LOCK, () -> inTransaction(() -> this.order.add("without"))));
			queueUpInTransactions(LOCK, 3);
		}
		assertThat(failures()).isEmpty();
		assertThat(this.order).hasSize(4).startsWith("with");
	}

	@Test
	@Tag("unguarded")
	void orderOfArrivalAppliesIfTheGuardIsOff() {
		try (LockLease lease = this.locks.acquire(LOCK)) {
			queueUp(() -> locked(LOCK, () -> this.order.add("without")));
			queueUpInTransactions(LOCK, 3);
		}
		assertThat(failures()).isEmpty();
		assertThat(this.order).containsExactly("without", "with", "with", "with");
	}

	@Test
	void orderOfArrivalAppliesWhileAConnectionIsFree() {
		try (LockLease lease = this.locks.acquire(LOCK)) {
			queueUp(() -> locked(LOCK, () -> inTransaction(() -> this.order.add("without"))));
			queueUpInTransactions(LOCK, 2);
		}
		assertThat(failures()).isEmpty();
		assertThat(this.order).containsExactly("without", "with", "with");
	}

	@Test
	void transactionalMethodStepsBackForWaitersOfAnotherQueue() {
		try (LockLease lease = this.locks.acquireAsync(LOCK.withTtl(Duration.ofMinutes(2))).join()) {
			queueUp(() -> this.context.getBean(Stock.class).change(() -> this.order.add("without")));
			queueUpInTransactions(LOCK.withTtl(Duration.ofMinutes(1)), 3);
		}
		assertThat(failures()).isEmpty();
		assertThat(this.order).hasSize(4).startsWith("with");
	}

	@Test
	@Tag("full")
	void waiterWithoutAConnectionIsNotStarvedByTransactions() {
		CountDownLatch served = new CountDownLatch(1);
		try (LockLease lease = this.locks.acquireAsync(LOCK).join()) {
			queueUp(() -> this.context.getBean(Stock.class).change(served::countDown));
			for (int i = 0; i < 10; i++) {
				call(() -> {
					while (served.getCount() > 0) {
						inTransaction(() -> locked(LOCK, () -> {
							this.order.add("with");
							LockSupport.parkNanos(2_000_000);
						}));
					}
				});
			}
			await(() -> waiting() == 4 && this.pool.getHikariPoolMXBean().getThreadsAwaitingConnection() == 7);
		}
		assertThat(failures()).isEmpty();
		assertThat(this.order).hasSizeLessThan(100);
	}

	@Test
	void fairLockKeepsItsOrderAndOneWaiterGivesWay() {
		LockSpec fair = LOCK.withFair(true);
		try (LockLease lease = this.locks.acquireAsync(fair).join()) {
			queueUp(() -> locked(fair, () -> inTransaction(() -> this.order.add("without"))));
			queueUpInTransactions(fair, 3);
		}
		assertOneGaveWay();
		assertThat(this.order).containsExactly("without", "with", "with");
	}

	@Test
	void stallThroughAnotherLockAndWithoutATransactionEnds() {
		LockSpec inner = LockSpec.of("inner");
		try (LockLease lease = this.locks.acquire(inner)) {
			queueUp(() -> locked(LOCK, () -> locked(inner, () -> this.order.add("nested"))));
			queueUpInTransactions(LOCK, 3);
			new JdbcTemplate(this.pool).execute("select 1");
		}
		assertOneGaveWay();
	}

	@Test
	void holderGetsItsSecondConnection() {
		TransactionTemplate separate = new TransactionTemplate(this.manager);
		separate.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		inTransaction(() -> locked(LOCK, () -> {
			queueUpInTransactions(LOCK, 2);
			separate.execute((status) -> this.order.add("separate"));
		}));
		assertOneGaveWay();
	}

	@Test
	void waiterThatBacksOffEndsAStallRatherThanAnOrdinaryOne() {
		Phaser begun = new Phaser(3);
		try (LockLease lease = this.locks.acquire(LOCK)) {
			for (int i = 0; i < 2; i++) {
				call(() -> inTransaction(() -> {
					begun.arriveAndAwaitAdvance();
					locked(LOCK, () -> this.order.add("with"));
				}));
			}
			call(() -> inTransaction(() -> {
				begun.arriveAndAwaitAdvance();
				assertThat(this.locks.tryAcquire(LOCK.withWaitTime(Duration.ofMinutes(1)))).isEmpty();
			}));
			await(() -> waiting() == 3);
			inTransaction(() -> this.order.add("holder"));
		}
		assertThat(failures()).isEmpty();
		assertThat(this.order).containsExactly("holder", "with", "with");
	}

	@Test
	@Tag("full")
	void noWaiterFailsIfTheHolderNeedsNoConnection() {
		try (LockLease lease = this.locks.acquire(LOCK)) {
			queueUpInTransactions(LOCK, 3);
			call(() -> locked(LockSpec.of("unrelated"), () -> inTransaction(() -> this.order.add("unrelated"))));
			assertAllKeepWaiting();
		}
		assertThat(failures()).isEmpty();
	}

	@Test
	@Tag("full")
	void noWaiterFailsIfAConnectionWillComeBack() throws SQLException {
		try (Connection busy = this.pool.getConnection()) {
			call(() -> locked(LOCK, () -> {
				this.proceed.join();
				inTransaction(() -> this.order.add("holder"));
			}));
			await(() -> this.locks.activity(1).holding() == 1);
			queueUpInTransactions(LOCK, 2);
			this.proceed.complete(null);
			assertAllKeepWaiting();
		}
		assertThat(failures()).isEmpty();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void lastConnectionIsNotKeptOnceTheHolderHasItsOwn(boolean requiresNew) {
		this.pool.setMaximumPoolSize(requiresNew ? 4 : 3);
		CountDownLatch begun = new CountDownLatch(1);
		Runnable work = () -> {
			begun.countDown();
			this.proceed.join();
		};
		Stock stock = this.context.getBean(Stock.class);
		call(requiresNew ? () -> inTransaction(() -> stock.changeSeparately(work)) : () -> stock.change(work));
		await(() -> begun.getCount() == 0);
		queueUp(() -> inTransaction(() -> stock.changeSeparately(work)));
		assertThat(isDelayed("")).isFalse();
		this.proceed.complete(null);
		assertThat(failures()).isEmpty();
	}

	@Test
	@Tag("full")
	void lastConnectionIsKeptOnlyFromTransactionsThatHaveWaitedForALock() {
		try (LockLease lease = this.locks.acquire(LOCK)) {
			queueUpInTransactions(LOCK, 1);
			// Each new wait lets the pool keep the connection for another second
			call(() -> inTransaction(() -> {
				while (!this.proceed.isDone()) {
					this.locks.tryAcquire(LOCK.withWaitTime(Duration.ofMillis(50)));
				}
			}));
			await(() -> this.pool.getHikariPoolMXBean().getActiveConnections() == 2 && isDelayed(""));
			assertThat(isDelayed("report")).isFalse();
			this.proceed.complete(null);
			await(() -> this.calls.get(1).isDone());
		}
		assertThat(failures()).isEmpty();
	}

	/**
	 * Run an empty transaction, and return whether the guard made it sleep.
	 */
	private boolean isDelayed(String name) {
		TransactionTemplate template = new TransactionTemplate(this.manager);
		template.setName(name);
		Thread thread = new Thread(() -> template.execute((status) -> name));
		thread.start();
		AtomicBoolean slept = new AtomicBoolean();
		await(() -> {
			if (Stream.of(thread.getStackTrace()).anyMatch((frame) -> frame.getMethodName().equals("sleep"))) {
				slept.set(true);
			}
			return slept.get() || !thread.isAlive();
		});
		return slept.get();
	}

	private void assertAllKeepWaiting() {
		await(() -> this.pool.getHikariPoolMXBean().getThreadsAwaitingConnection() == 1);
		Awaitility.await().during(Duration.ofMillis(400)).until(() -> this.calls.stream().noneMatch(Future::isDone));
	}

	private void assertOneGaveWay() {
		List<Throwable> failures = failures();
		assertThat(failures).hasSize(1);
		assertThat(failures.get(0)).isInstanceOf(ConnectionPoolStallException.class)
			.hasMessageContainingAll("'stock::1'", "pool 'orders'", "Take all locks before the transaction");
	}

	private List<Throwable> failures() {
		return this.calls.stream()
			.map((call) -> catchThrowable(call::get))
			.filter(Objects::nonNull)
			.map(Throwable::getCause)
			.toList();
	}

	/**
	 * All transactions begin before the first one waits, so that no connection is kept
	 * from them.
	 */
	private void queueUpInTransactions(LockSpec spec, int count) {
		int expected = waiting() + count;
		Phaser begun = new Phaser(count);
		for (int i = 0; i < count; i++) {
			call(() -> inTransaction(() -> {
				begun.arriveAndAwaitAdvance();
				locked(spec, () -> this.order.add("with"));
			}));
		}
		await(() -> waiting() == expected);
	}

	private void queueUp(Runnable call) {
		int expected = waiting() + 1;
		call(call);
		await(() -> waiting() == expected);
	}

	private void call(Runnable call) {
		this.calls.add(this.threads.submit(call));
	}

	private int waiting() {
		return this.locks.activity(1).waiting();
	}

	private static void await(Callable<Boolean> condition) {
		Awaitility.await().pollInterval(Duration.ofMillis(20)).atMost(Duration.ofSeconds(30)).until(condition);
	}

	private void locked(LockSpec spec, Runnable action) {
		try (LockLease lease = this.locks.acquire(spec)) {
			action.run();
		}
	}

	private void inTransaction(Runnable action) {
		new TransactionTemplate(this.manager).executeWithoutResult((status) -> action.run());
	}

	@EnableTransactionManagement
	static class Transactions {

	}

	static class Stock {

		@DistributedLock(name = "stock", key = "1")
		@Transactional
		void change(Runnable change) {
			change.run();
		}

		@DistributedLock(name = "stock", key = "1")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void changeSeparately(Runnable change) {
			change.run();
		}

	}

}

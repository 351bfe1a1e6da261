package io.distributedlock.application.listener;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.apache.ibatis.mapping.Environment;
import org.apache.ibatis.session.Configuration;
import org.apache.ibatis.session.SqlSessionFactoryBuilder;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mybatis.spring.SqlSessionTemplate;
import org.mybatis.spring.transaction.SpringManagedTransactionFactory;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionPhase;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests locked code that a listener of a completed JDBC transaction calls, on H2.
 */
@TestInstance(Lifecycle.PER_CLASS)
class ListenerWritesIntegrationTests {

	private final HikariDataSource pool = new HikariDataSource();

	private final JdbcTemplate database = new JdbcTemplate(this.pool);

	private final JdbcTransactionManager manager = new JdbcTransactionManager(this.pool);

	private final TransactionTemplate transaction = new TransactionTemplate(this.manager);

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private DatabaseServer server;

	JdbcTemplate nextHolder;

	Wallets wallets;

	DatabaseServer startDatabase(Path directory) throws Exception {
		return null;
	}

	@BeforeAll
	void start(@TempDir Path directory) throws Exception {
		this.server = startDatabase(directory);
		this.pool.setJdbcUrl((this.server != null) ? this.server.url() : "jdbc:h2:mem:" + UUID.randomUUID());
		this.database.execute("create table wallet (id int primary key, credits int)");
		this.nextHolder = new JdbcTemplate(new DriverManagerDataSource(this.pool.getJdbcUrl()));
		TestPropertyValues.of("distributed-lock.store=memory", "distributed-lock.wait-time=1m").applyTo(this.context);
		this.context.registerBean("shop", JdbcTransactionManager.class, () -> this.manager,
				(definition) -> definition.setPrimary(true));
		this.context.registerBean("ledger", JdbcTransactionManager.class,
				() -> new JdbcTransactionManager(new DelegatingDataSource(this.pool)));
		this.context.register(Listener.class, Wallets.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.wallets = this.context.getBean(Wallets.class);
	}

	@AfterAll
	void stop() throws Exception {
		try (AutoCloseable stopping = (this.server != null) ? this.server::stop : null; this.pool) {
			this.context.close();
		}
	}

	@BeforeEach
	void fillTable() {
		this.database.batchUpdate("delete from wallet", "insert into wallet values (1, 0)");
	}

	@Test
	void everyCreditOfConcurrentListenersIsStored() throws Exception {
		ExecutorService threads = Executors.newFixedThreadPool(4);
		try {
			Runnable order = () -> afterCommit(() -> {
				credits();
				this.wallets.joined(this::credit);
				// Stands for a mail, and leaves time for the next holder
				stored();
			});
			for (Future<?> call : threads.invokeAll(Collections.nCopies(60, Executors.callable(order)))) {
				call.get();
			}
		}
		finally {
			threads.shutdown();
		}
		assertThat(stored()).isEqualTo(60);
	}

	@Test
	void writeIsCommittedBeforeTheReleaseInEachKindOfCall() {
		Configuration myBatis = new Configuration(
				new Environment("test", new SpringManagedTransactionFactory(), this.pool));
		myBatis.addMapper(WalletMapper.class);
		WalletMapper mapper = new SqlSessionTemplate(new SqlSessionFactoryBuilder().build(myBatis))
			.getMapper(WalletMapper.class);
		List<Runnable> calls = List.of(() -> this.wallets.joined(this::credit), () -> this.wallets.bare(this::credit),
				() -> this.wallets.joined(() -> mapper.set(mapper.credits() + 1)),
				() -> locks().executeWithoutResult(LockSpec.of("wallet"), (lease) -> credit()));
		List<Integer> seen = new ArrayList<>();
		for (Runnable call : calls) {
			afterCommit(() -> {
				call.run();
				seen.add(stored());
			});
		}
		assertThat(seen).containsExactly(1, 2, 3, 4);
	}

	@ParameterizedTest
	@ValueSource(ints = { 2, 3, 6 })
	void writeIsCommittedBeforeTheReleaseAtTheEndOfAChainOfEvents(int events) {
		// The order of the thread's resources differs from call to call
		for (int i = 1; i <= 20; i++) {
			int credits = 2 * i;
			afterChain(events, () -> {
				this.wallets.joined(this::credit);
				assertThat(stored()).isEqualTo(credits - 1);
				this.wallets.bare(this::credit);
				assertThat(stored()).isEqualTo(credits);
			});
		}
	}

	@Test
	void writeIsCommittedBeforeTheReleaseAlthoughTheLastEventIsOfAnotherManager() {
		afterCommit(() -> afterCommit(ledger(), () -> {
			this.wallets.joined(this::credit);
			assertThat(stored()).isOne();
			this.wallets.bare(this::credit);
			assertThat(stored()).isEqualTo(2);
		}));
	}

	@Test
	void writeIsCommittedAfterARollbackAndInACallback() {
		List<Integer> seen = new ArrayList<>();
		Runnable work = () -> {
			this.wallets.joined(this::credit);
			seen.add(stored());
		};
		this.transaction.executeWithoutResult((status) -> {
			this.database.update("update wallet set credits = 100");
			this.context.publishEvent(new Completed(work));
			status.setRollbackOnly();
		});
		Runnable callback = () -> this.wallets.joined(this::credit);
		this.transaction.executeWithoutResult((status) -> {
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public void afterCommit() {
					callback.run();
				}

			});
			// The lock of a callback is kept until after the listeners
			this.context.publishEvent(new Completed(() -> seen.add(stored())));
		});
		assertThat(seen).containsExactly(1, 2);
	}

	@Test
	void lockedCodeSeesTheLastHolderAlthoughTheListenerHasRead() {
		afterCommit(() -> {
			credits();
			this.nextHolder.update("update wallet set credits = 10");
			this.wallets.joined(this::credit);
		});
		assertThat(stored()).isEqualTo(11);
	}

	@Test
	void facadeIsCommittedAsAWhole() {
		afterCommit(() -> {
			this.wallets.joined(() -> {
				credit();
				this.wallets.joined(this::credit);
				assertThat(stored()).isZero();
			});
			assertThat(stored()).isEqualTo(2);
		});
	}

	@Test
	void innerLockIsCommittedWithItsTransactionalCaller() {
		afterCommit(() -> {
			this.transaction.executeWithoutResult((status) -> {
				this.wallets.bare(this::credit);
				assertThat(stored()).isZero();
				assertThat(locks().inspect(LockSpec.of("wallet")).held()).isTrue();
			});
			assertThat(stored()).isOne();
		});
	}

	@Test
	void semaphoreCommitsNothing() {
		afterCommit(() -> {
			locks().executeWithoutResult(LockSpec.of("carrier").withPermits(2), (lease) -> credit());
			assertThat(stored()).isZero();
		});
	}

	@Test
	void failedMethodIsNotCommitted() {
		afterCommit(() -> {
			assertThat(catchThrowable(() -> this.wallets.joined(() -> {
				credit();
				throw new IllegalStateException("Declined");
			}))).hasMessage("Declined");
			assertThat(stored()).isZero();
		});
	}

	@Test
	void methodOfAnotherManagerLeavesTheListenersConnectionAlone() {
		afterCommit(() -> {
			credit();
			this.wallets.inLedger();
			assertThat(stored()).isZero();
		});
		assertThat(stored()).isOne();
	}

	@Test
	void listenerCanRollBackToItsSavepoint() {
		TransactionTemplate nested = new TransactionTemplate(this.manager);
		nested.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
		afterCommit(() -> nested.executeWithoutResult((status) -> {
			this.wallets.joined(this::credit);
			status.setRollbackOnly();
		}));
		assertThat(stored()).isZero();
	}

	@Test
	void leaseThatOutlastsItsListenerCommitsNothingLater() {
		AtomicReference<LockLease> lease = new AtomicReference<>();
		afterCommit(() -> lease.set(locks().acquire(LockSpec.of("wallet"))));
		this.transaction.executeWithoutResult((status) -> {
			credit();
			lease.get().release();
			status.setRollbackOnly();
		});
		assertThat(stored()).isZero();
	}

	/**
	 * Run code in a listener, and throw what Spring would only log.
	 */
	void afterCommit(Runnable code) {
		afterCommit(this.transaction, code);
	}

	void afterCommit(TransactionTemplate transaction, Runnable code) {
		AtomicReference<Throwable> failure = new AtomicReference<>(new AssertionError("The listener has not run"));
		transaction.executeWithoutResult(
				(status) -> this.context.publishEvent(new Completed(() -> failure.set(catchThrowable(code::run)))));
		assertThat(failure.get()).isNull();
	}

	/**
	 * Run code in the last of several listeners, each of which follows a new transaction
	 * of the one before.
	 */
	private void afterChain(int events, Runnable code) {
		afterCommit(newTransaction(), (events > 1) ? () -> afterChain(events - 1, code) : code);
	}

	TransactionTemplate ledger() {
		return new TransactionTemplate(this.context.getBean("ledger", JdbcTransactionManager.class));
	}

	TransactionTemplate newTransaction() {
		TransactionTemplate independent = new TransactionTemplate(this.manager);
		independent.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		return independent;
	}

	/**
	 * Run code in an {@code afterCommit} callback, whose exception reaches the caller.
	 */
	void inCallback(Runnable code) {
		newTransaction().executeWithoutResult(
				(_) -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

					@Override
					public void afterCommit() {
						code.run();
					}

				}));
	}

	void credit() {
		this.database.update("update wallet set credits = ?", credits() + 1);
	}

	int credits() {
		return this.database.queryForObject("select credits from wallet", Integer.class);
	}

	/**
	 * Return the credits that another connection sees.
	 */
	int stored() {
		return this.nextHolder.queryForObject("select credits from wallet", Integer.class);
	}

	private LockOperations locks() {
		return this.context.getBean(LockOperations.class);
	}

	record Completed(Runnable work) {
	}

	interface WalletMapper {

		@Select("select credits from wallet")
		int credits();

		@Update("update wallet set credits = #{credits}")
		void set(int credits);

	}

	@EnableTransactionManagement
	static class Listener {

		@TransactionalEventListener(phase = TransactionPhase.AFTER_COMPLETION)
		void on(Completed event) {
			event.work().run();
		}

	}

	static class Wallets {

		@DistributedLock(name = "wallet")
		@Transactional
		void joined(Runnable work) {
			work.run();
		}

		/**
		 * Only one test calls this, because each method causes one warning at most.
		 */
		@DistributedLock(name = "wallet")
		@Transactional
		void watched(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet")
		void bare(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet")
		@Transactional(readOnly = true)
		void reading() {
		}

		@DistributedLock(name = "ledger")
		@Transactional("ledger")
		void inLedger() {
		}

	}

}

package io.distributedlock.transaction.hibernate;

import java.util.List;
import java.util.function.Consumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Line;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests for {@code LateWrites}.
 */
class LateWritesTests extends AbstractJpaTests {

	private static final Runnable NOTHING = () -> {
	};

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private Service service;

	private LockOperations operations;

	@BeforeEach
	void start() {
		TestPropertyValues.of("distributed-lock.store=memory", "distributed-lock.transaction.stale-reads=fail")
			.applyTo(this.context);
		this.context.register(Managers.class, Service.class, WritingService.class,
				DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.service = this.context.getBean(Service.class);
		this.operations = this.context.getBean(LockOperations.class);
	}

	@AfterEach
	void close() {
		this.context.close();
	}

	@ParameterizedTest
	@EnumSource
	void methodThatJoinsIsReportedOnce(Phase phase) {
		in(phase, () -> this.service.required(this::change));
		in(phase, () -> this.service.required(() -> this.service.requiresNew(NOTHING)));
		assertThat(total()).isEqualTo(100);
		assertThat(warnings()).singleElement().asString().contains("Service.required has joined", "REQUIRES_NEW");
		in(phase, () -> this.context.getBean(WritingService.class).run(NOTHING));
		assertThat(warnings()).hasSize(2).last().asString().contains("WritingService.run has joined");
	}

	@Test
	void correctProgramsStayQuiet() {
		for (Phase phase : Phase.values()) {
			in(phase, () -> {
				this.service.requiresNew(this::change);
				this.service.requiresNew(() -> this.service.required(this::change));
				this.service.bare(() -> this.service.requiresNew(this::change));
				this.service.notSupported(() -> this.service.required(this::change));
				this.service.notSupported(() -> this.service.supports(NOTHING));
				this.service.readOnly(() -> this.service.bare(this::read));
				this.service.bare(() -> this.service.unlocked(this::read));
				this.service.inOtherDatabase(NOTHING);
				this.operations.acquire(LockSpec.of("code")).release();
			});
		}
		this.service.required(this::change);
		this.service.unlocked(() -> this.service.required(this::change));
		assertThat(total()).isEqualTo(102 + 4 * Phase.values().length);
		assertThat(warnings()).isEmpty();
	}

	@Test
	void transactionWithoutSynchronizationIsNotTakenForACompletedOne() {
		JdbcTransactionManager other = this.context.getBean(JdbcTransactionManager.class);
		other.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_NEVER);
		new TransactionTemplate(other).executeWithoutResult((status) -> {
			this.service.inOtherDatabase(NOTHING);
			this.service.required(this::change);
		});
		assertThat(warnings()).isEmpty();
	}

	@Test
	void lockInsideAJoinedTransactionIsReported() {
		in(Phase.LISTENER, () -> this.service.unlocked(() -> {
			this.service.bare(NOTHING);
			this.operations.execute(LockSpec.of("code", 1), (lease) -> "done");
			this.operations.execute(LockSpec.of("code", 2), (lease) -> "done");
		}));
		assertThat(warnings()).satisfiesExactly((warning) -> assertThat(warning).contains("Service.bare has joined"),
				(warning) -> assertThat(warning).contains("'code::1'"));
	}

	@Test
	void entityThatCodeWithoutATransactionLeavesUnwrittenIsReported() {
		in(Phase.LISTENER, () -> this.service.bare(() -> this.service.unlocked(this::change)));
		in(Phase.CALLBACK, () -> this.operations.execute(LockSpec.of("new"), (lease) -> {
			Line line = new Line();
			line.id = 3;
			this.service.unlocked(() -> this.entities.persist(line));
			return "done";
		}));
		in(Phase.LISTENER, () -> {
			try (LockLease lease = this.operations.acquire(LockSpec.of("removed"))) {
				this.service.unlocked(() -> this.entities.remove(this.entities.find(Line.class, 1L)));
			}
		});
		assertThat(total()).isEqualTo(100);
		assertThat(column("select id from Line order by id")).containsExactly("1", "2");
		assertThat(warnings()).satisfiesExactly((warning) -> assertThat(warning).contains("Service.bare has joined"),
				(warning) -> assertThat(warning).contains("'new'"),
				(warning) -> assertThat(warning).contains("'removed'"));
	}

	@Test
	void successStillCountsBecauseARepetitionWouldOnlyRepeatTheOtherEffects() {
		in(Phase.LISTENER, () -> this.service.once(this::change));
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> this.service.once(NOTHING));
		assertThat(warnings()).singleElement().asString().contains("even if onceFor records a success");
	}

	private void change() {
		this.entities.find(Basket.class, 1L).total++;
	}

	private void read() {
		this.entities.find(Basket.class, 1L);
	}

	private static int total() {
		return Integer.parseInt(column("select total from Basket").get(0));
	}

	private List<String> warnings() {
		return this.log.warnings().stream().filter((warning) -> warning.contains("has already completed")).toList();
	}

	/**
	 * Run code when a transaction has completed, and throw what Spring would only log.
	 */
	private void in(Phase phase, Runnable code) {
		Throwable[] failure = { new AssertionError("The code has not run") };
		Consumer<Boolean> runIf = (due) -> {
			if (due) {
				failure[0] = catchThrowable(code::run);
			}
		};
		new TransactionTemplate(this.context.getBean(PlatformTransactionManager.class))
			.executeWithoutResult((status) -> {
				TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

					@Override
					public int getOrder() {
						return 0;
					}

					@Override
					public void afterCommit() {
						runIf.accept(phase == Phase.CALLBACK);
					}

					@Override
					public void afterCompletion(int outcome) {
						runIf.accept(phase != Phase.CALLBACK);
					}

				});
				if (phase == Phase.AFTER_ROLLBACK) {
					status.setRollbackOnly();
				}
			});
		assertThat(failure[0]).isNull();
		assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
	}

	enum Phase {

		CALLBACK, LISTENER, AFTER_ROLLBACK

	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	static class Managers {

		@Bean
		@Primary
		JpaTransactionManager jpa() {
			return new JpaTransactionManager(FACTORY);
		}

		@Bean
		JdbcTransactionManager other() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
		}

	}

	static class Service {

		@Transactional
		void unlocked(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "bare")
		void bare(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "required")
		@Transactional
		void required(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "once", onceFor = "1h")
		@Transactional
		void once(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "readOnly")
		@Transactional(readOnly = true)
		void readOnly(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "requiresNew")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNew(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "supports")
		@Transactional(propagation = Propagation.SUPPORTS)
		void supports(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "notSupported")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		void notSupported(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "other", onceFor = "1h", onContention = OnContention.SKIP)
		@Transactional("other")
		void inOtherDatabase(Runnable work) {
			work.run();
		}

	}

	@Transactional
	static class WritingService {

		@DistributedLock(name = "class")
		void run(Runnable work) {
			work.run();
		}

	}

}

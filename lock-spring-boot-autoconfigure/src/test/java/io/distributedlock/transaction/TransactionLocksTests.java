package io.distributedlock.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockAlreadyHeldException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockMode;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests that locks that are released inside a transaction are kept until the transaction
 * has completed, for all kinds of nesting.
 */
@ExtendWith(OutputCaptureExtension.class)
class TransactionLocksTests {

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(
				AutoConfigurations.of(DistributedLockAutoConfiguration.class, DataSourceAutoConfiguration.class,
						DataSourceTransactionManagerAutoConfiguration.class, TransactionAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory")
		.withBean(Locked.class);

	@Test
	void keepsTheLocksUntilTheCommit() {
		run((locked, transaction) -> {
			List<Boolean> freeAfterCommit = new ArrayList<>();
			transaction.executeWithoutResult((status) -> {
				locked.plain();
				locked.transactional();
				locked.several();
				assertThat(locked.held("plain", "transactional", "first", "second")).hasSize(4);
				afterCommit(() -> freeAfterCommit.add(locked.held("plain").isEmpty()));
			});
			assertThat(freeAfterCommit).containsExactly(false);
			assertThat(locked.held("plain", "transactional", "first", "second")).isEmpty();
		});
	}

	@Test
	void keepsTheLockUntilTheRollback() {
		run((locked, transaction) -> {
			assertThatIllegalStateException()
				.isThrownBy(() -> transaction.executeWithoutResult((status) -> locked.fail()))
				.withMessage("body");
			assertThat(locked.held("fail")).isEmpty();
			transaction.executeWithoutResult((status) -> {
				assertThatIllegalStateException().isThrownBy(locked::fail);
				assertThat(locked.held("fail")).isNotEmpty();
				status.setRollbackOnly();
			});
			assertThat(locked.held("fail")).isEmpty();
		});
	}

	@Test
	void keepsLocksOfLockOperations() {
		run((locked, transaction) -> {
			transaction.executeWithoutResult((status) -> {
				LockOperations locks = locked.locks();
				locks.execute(LockSpec.of("execute"), LockLease::fencingToken);
				LockLease lease = locks.acquire(LockSpec.of("acquire"));
				assertThat(lease.release()).isEqualTo(ReleaseOutcome.STILL_HELD);
				assertThat(lease.release()).isEqualTo(ReleaseOutcome.STILL_HELD);
				assertThat(lease.isHeld()).isFalse();
				assertThat(locks.acquire(LockSpec.of("async")).releaseAsync().toCompletableFuture().join())
					.isEqualTo(ReleaseOutcome.STILL_HELD);
				locks.acquireAll(List.of(LockSpec.of("a"), LockSpec.of("b"))).close();
				assertThat(locked.held("execute", "acquire", "async", "a", "b")).hasSize(5);
				assertThat(LockLease.current()).isEmpty();
			});
			assertThat(locked.held("execute", "acquire", "async", "a", "b")).isEmpty();
		});
	}

	@Test
	void releasesLocksAtOnceIfTheOthersOfTheSetAreBusy() throws Exception {
		run((locked, transaction) -> {
			LockLease other = CompletableFuture.supplyAsync(() -> locked.locks().acquire(LockSpec.of("b"))).join();
			transaction.executeWithoutResult((status) -> {
				assertThat(locked.locks().tryAcquireAll(List.of(tryOnce("a"), tryOnce("b")))).isEmpty();
				assertThat(locked.held("a")).isEmpty();
			});
			other.release();
		});
	}

	@Test
	void keepsALockOnlyOnceIfItWasTakenSeveralTimes() {
		run((locked, transaction) -> {
			transaction.executeWithoutResult((status) -> {
				locked.plain();
				locked.plain();
				locked.notReentrant();
				locked.notReentrant();
				assertThat(locked.held("plain", "not-reentrant")).hasSize(2);
			});
			assertThat(locked.held("plain", "not-reentrant")).isEmpty();
			locked.plain();
			assertThat(locked.held("plain")).isEmpty();
		});
	}

	@Test
	void refusesAWriterWhileTheTransactionKeepsTheLockOfAReader() {
		run((locked, transaction) -> {
			transaction.executeWithoutResult((status) -> {
				locked.reader();
				locked.reader();
				assertThatExceptionOfType(LockAlreadyHeldException.class).isThrownBy(locked::writer)
					.withMessageContaining("a transaction keeps it until its end");
			});
			locked.writer();
			transaction.executeWithoutResult((status) -> {
				locked.writer();
				locked.reader();
			});
		});
	}

	@Test
	void leavesALockThatIsHeldAroundTheTransactionToItsHolder() {
		run((locked, transaction) -> {
			locked.locks().execute(LockSpec.of("plain"), (lease) -> {
				transaction.executeWithoutResult((status) -> locked.plain());
				assertThat(lease.isHeld()).isTrue();
				return null;
			});
			assertThat(locked.held("plain")).isEmpty();
		});
	}

	@Test
	void keepsALockThatWasTakenBeforeTheTransactionAndReleasedInsideIt() {
		run((locked, transaction) -> {
			LockLease lease = locked.locks().acquire(LockSpec.of("early"));
			transaction.executeWithoutResult((status) -> {
				lease.release();
				assertThat(locked.held("early")).isNotEmpty();
			});
			assertThat(locked.held("early")).isEmpty();
		});
	}

	@Test
	void releasesAtOnceIfTheMethodHasATransactionOfItsOwnOrNone() {
		run((locked, transaction) -> {
			transaction.executeWithoutResult((status) -> {
				locked.requiresNew();
				locked.notSupported();
				assertThat(locked.held("requires-new", "not-supported")).isEmpty();
				assertThat(locked.held("inner")).isEmpty();
				locked.plain();
				assertThat(locked.held("plain")).isNotEmpty();
			});
			locked.plain();
			locked.transactional();
			assertThat(locked.held("plain", "transactional")).isEmpty();
		});
	}

	@Test
	void keepsALockWhoseCodeEndsWithAnIndependentMethod() {
		run((locked, transaction) -> transaction.executeWithoutResult((status) -> {
			try (LockLease lease = locked.locks().acquire(LockSpec.of("outer"))) {
				locked.notSupported();
			}
			assertThat(locked.held("outer")).isNotEmpty();
		}));
	}

	@Test
	void keepsALockThatTheFallbackOfAnIndependentMethodTakes() {
		run((locked, transaction) -> {
			LockLease other = CompletableFuture.supplyAsync(() -> locked.locks().acquire(LockSpec.of("busy"))).join();
			transaction.executeWithoutResult((status) -> {
				locked.requiresNewOrElse(locked::plain);
				assertThat(locked.held("plain")).isNotEmpty();
			});
			assertThat(locked.held("plain")).isEmpty();
			other.release();
		});
	}

	@Test
	void keepsALockInsideATransactionOfItsOwnUntilThatHasCompleted() {
		run((locked, transaction) -> transaction.executeWithoutResult((outer) -> {
			TransactionTemplate own = new TransactionTemplate(locked.transactionManager());
			own.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
			own.executeWithoutResult((inner) -> {
				locked.plain();
				assertThat(locked.held("plain")).isNotEmpty();
			});
			assertThat(locked.held("plain")).isEmpty();
			locked.plain();
			own.executeWithoutResult((inner) -> assertThat(locked.held("plain")).isNotEmpty());
			assertThat(locked.held("plain")).isNotEmpty();
		}));
	}

	@Test
	void keepsALockInsideASavepointUntilTheWholeTransactionHasCompleted() {
		run((locked, transaction) -> {
			transaction.executeWithoutResult((outer) -> {
				TransactionTemplate nested = new TransactionTemplate(locked.transactionManager());
				nested.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
				nested.executeWithoutResult((inner) -> {
					locked.plain();
					inner.setRollbackOnly();
				});
				assertThat(locked.held("plain")).isNotEmpty();
			});
			assertThat(locked.held("plain")).isEmpty();
		});
	}

	@Test
	void keepsTheLockOfAMethodWhoseOwnTransactionBeginsOutsideTheLock() {
		this.contextRunner.withUserConfiguration(TransactionsOutside.class).run((context) -> {
			Locked locked = context.getBean(Locked.class);
			locked.requiresNewAndThen(() -> afterCommit(() -> locked.seen().add("held: " + locked.held("own"))));
			assertThat(locked.seen()).containsExactly("held: [own]");
			assertThat(locked.held("own")).isEmpty();
		});
	}

	@Test
	void keepsTheLockUntilTheTransactionsOfAllTransactionManagersHaveCompleted() {
		this.contextRunner
			.withBean("first", PlatformTransactionManager.class, TransactionLocksTests::transactionManager)
			.withBean("second", PlatformTransactionManager.class, TransactionLocksTests::transactionManager)
			.run((context) -> {
				Locked locked = context.getBean(Locked.class);
				new TransactionTemplate(context.getBean("first", PlatformTransactionManager.class))
					.executeWithoutResult((status) -> {
						locked.second();
						assertThat(locked.held("second-manager")).isNotEmpty();
					});
				assertThat(locked.held("second-manager")).isEmpty();
			});
	}

	@Test
	void keepsALockInsideTheTransactionsOfTwoTransactionManagersUntilBothHaveCompleted() {
		this.contextRunner
			.withBean("first", PlatformTransactionManager.class, TransactionLocksTests::transactionManager)
			.withBean("second", PlatformTransactionManager.class, TransactionLocksTests::transactionManager)
			.run((context) -> {
				Locked locked = context.getBean(Locked.class);
				TransactionTemplate second = new TransactionTemplate(
						context.getBean("second", PlatformTransactionManager.class));
				new TransactionTemplate(context.getBean("first", PlatformTransactionManager.class))
					.executeWithoutResult((status) -> {
						second.executeWithoutResult((inner) -> locked.plain());
						assertThat(locked.held("plain")).isNotEmpty();
					});
				assertThat(locked.held("plain")).isEmpty();
			});
	}

	@Test
	void keepsTheLockOfAMethodThatReturnsAFutureUntilBothHaveEnded() {
		run((locked, transaction) -> {
			CompletableFuture<String> body = new CompletableFuture<>();
			transaction.executeWithoutResult((status) -> {
				CompletableFuture<String> result = locked.future(body);
				body.complete("done");
				assertThat(result.join()).isEqualTo("done");
				assertThat(locked.held("future")).isNotEmpty();
				assertThat(locked.future(body).join()).isEqualTo("done");
			});
			assertThat(locked.held("future")).isEmpty();
			CompletableFuture<String> late = new CompletableFuture<>();
			transaction.executeWithoutResult((status) -> locked.future(late));
			assertThat(locked.held("future")).isNotEmpty();
			late.complete("done");
			assertThat(locked.held("future")).isEmpty();
		});
	}

	@Test
	void warnsThatTransactionsMayWaitForEachOther(CapturedOutput output) {
		run((locked, transaction) -> {
			LockLease other = CompletableFuture.supplyAsync(() -> locked.locks().acquire(LockSpec.of("impatient")))
				.join();
			assertThatExceptionOfType(LockNotAcquiredException.class)
				.isThrownBy(() -> transaction.executeWithoutResult((status) -> locked.impatient()));
			assertThat(output).doesNotContain("both wait for each other");
			for (int i = 0; i < 2; i++) {
				assertThatExceptionOfType(LockNotAcquiredException.class)
					.isThrownBy(() -> transaction.executeWithoutResult((status) -> {
						locked.plain();
						locked.impatient();
					}));
			}
			assertThat(output).containsOnlyOnce("both wait for each other");
			other.release();
		});
	}

	@Test
	void rollsBackIfAKeptLockIsLost() {
		run((locked, transaction) -> {
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> transaction.executeWithoutResult((status) -> {
					locked.hard();
					Awaitility.await().until(() -> locked.held("hard").isEmpty());
				}))
				.withMessageContaining("'hard'");
			transaction.executeWithoutResult((status) -> locked.plain());
		});
	}

	@Test
	void releasesAtOnceAfterTheCompletion() {
		run((locked, transaction) -> {
			transaction.executeWithoutResult((status) -> TransactionSynchronizationManager
				.registerSynchronization(new TransactionSynchronization() {

					@Override
					public void afterCompletion(int completion) {
						locked.plain();
						locked.seen().add("held: " + locked.held("plain"));
					}

				}));
			assertThat(locked.seen()).containsExactly("held: []");
		});
	}

	@Test
	void warnsOfATransactionManagerWithoutSynchronization(CapturedOutput output) {
		this.contextRunner.withBean("silent", PlatformTransactionManager.class, () -> {
			DataSourceTransactionManager transactionManager = transactionManager();
			transactionManager.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_NEVER);
			return transactionManager;
		})
			.run((context) -> assertThat(output)
				.containsOnlyOnce("Transaction manager 'silent' has no transaction "
						+ "synchronization, so locks inside its transactions end before the commit")
				.contains("drops an aborted Kafka record as a duplicate"));
	}

	private void run(Scenario scenario) {
		this.contextRunner.run((context) -> {
			assertThat(context).hasNotFailed();
			Locked locked = context.getBean(Locked.class);
			scenario.run(locked, new TransactionTemplate(locked.transactionManager()));
		});
	}

	private static void afterCommit(Runnable action) {
		TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

			@Override
			public void afterCommit() {
				action.run();
			}

		});
	}

	private static DataSourceTransactionManager transactionManager() {
		return new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID()));
	}

	private static LockSpec tryOnce(String key) {
		return LockSpec.of(key).withWaitTime(Duration.ZERO);
	}

	private interface Scenario {

		void run(Locked locked, TransactionTemplate transaction);

	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement(order = 0)
	static class TransactionsOutside {

	}

	static class Locked {

		private final LockOperations locks;

		private final @Nullable PlatformTransactionManager transactionManager;

		private final List<String> seen = new ArrayList<>();

		Locked(LockOperations locks, ObjectProvider<PlatformTransactionManager> transactionManager) {
			this.locks = locks;
			this.transactionManager = transactionManager.getIfUnique();
		}

		LockOperations locks() {
			return this.locks;
		}

		List<String> seen() {
			return this.seen;
		}

		PlatformTransactionManager transactionManager() {
			assertThat(this.transactionManager).isNotNull();
			return this.transactionManager;
		}

		@DistributedLock(name = "plain")
		void plain() {
		}

		@DistributedLock(name = "impatient", waitTime = "0")
		void impatient() {
		}

		@DistributedLock(name = "first")
		@DistributedLock(name = "second")
		void several() {
		}

		@DistributedLock(name = "transactional")
		@Transactional
		void transactional() {
		}

		@DistributedLock(name = "catalogue", mode = LockMode.SHARED)
		void reader() {
		}

		@DistributedLock(name = "catalogue")
		void writer() {
		}

		@DistributedLock(name = "not-reentrant", reentrant = false)
		void notReentrant() {
		}

		@DistributedLock(name = "hard", ttl = "100ms", renew = "false")
		void hard() {
		}

		@DistributedLock(name = "requires-new")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNew() {
			this.locks.acquire(LockSpec.of("inner")).release();
			assertThat(held("inner")).isNotEmpty();
		}

		@DistributedLock(name = "own")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNewAndThen(Runnable body) {
			body.run();
		}

		@DistributedLock(name = "busy", waitTime = "0", onContention = OnContention.FALLBACK, fallback = "orElse")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNewOrElse(Runnable alternative) {
		}

		void orElse(Runnable alternative) {
			alternative.run();
		}

		@DistributedLock(name = "not-supported")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		void notSupported() {
		}

		@DistributedLock(name = "second-manager")
		@Transactional(transactionManager = "second", propagation = Propagation.REQUIRES_NEW)
		void second() {
		}

		@DistributedLock(name = "future")
		CompletableFuture<String> future(CompletableFuture<String> body) {
			return body;
		}

		@DistributedLock(name = "fail")
		void fail() {
			throw new IllegalStateException("body");
		}

		/**
		 * Return the locks that other callers cannot acquire now.
		 */
		List<String> held(String... keys) {
			return CompletableFuture.supplyAsync(() -> {
				List<String> held = new ArrayList<>();
				for (String key : keys) {
					this.locks.tryAcquire(tryOnce(key)).ifPresentOrElse(LockLease::release, () -> held.add(key));
				}
				return held;
			}).join();
		}

	}

}

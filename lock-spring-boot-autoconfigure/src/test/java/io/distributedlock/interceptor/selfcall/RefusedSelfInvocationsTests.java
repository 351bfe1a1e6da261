package io.distributedlock.interceptor.selfcall;

import java.util.List;
import java.util.concurrent.locks.Lock;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.interceptor.StartupWarnings;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests which self-invocations prevent the startup, and the remedies that the refusal
 * names.
 */
@Tag("internals")
class RefusedSelfInvocationsTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	@Test
	void refusalNamesCallerCalleePlaceAndRemedy() {
		this.runner.withBean(Mistaken.class)
			.run((context) -> assertThat(context).getFailure()
				.isInstanceOf(InvalidLockDefinitionException.class)
				.hasMessageContainingAll("Stock.sell(long): ", "Mistaken.order(long) calls it without its lock 'stock'",
						"Mistaken.order(RefusedSelfInvocationsTests.java:", "Move the locked method to another bean"));
	}

	@Test
	void lenientValidationStartsWithAWarning() {
		try (OwnLog log = new OwnLog()) {
			this.runner.withBean(Mistaken.class)
				.withPropertyValues("distributed-lock.validation=warn")
				.run((context) -> assertThat(context.getBean(Mistaken.class).order(7)).isFalse());
			assertThat(log.warnings()).filteredOn((warning) -> warning.contains("bypasses the proxy")).hasSize(1);
		}
	}

	@Test
	void eachRemedyStartsAndHoldsTheLock() {
		this.runner.withBean("stock", Stock.class)
			.withBean(OtherBean.class)
			.withBean(SameLock.class)
			.withBean(InCode.class)
			.run((context) -> {
				assertThat(context.getBean(OtherBean.class).order(7)).isTrue();
				assertThat(context.getBean(SameLock.class).order(7)).isTrue();
				assertThat(context.getBean(InCode.class).order(7)).isTrue();
			});
	}

	@Test
	void publicMethodWithoutAnyLockIsRefused() {
		assertThat(StartupWarnings.selfInvocations(Unlocked.class)).containsExactlyInAnyOrder("loop > sell (refused)",
				"viaHelper > sell (refused)", "inTransaction > sell (refused)", "wrappedFirst > sell (refused)");
	}

	@Test
	void callerThatMayHoldTheLockOnlyCausesAWarning() {
		assertThat(StartupWarnings.selfInvocations(Doubtful.class)).containsExactlyInAnyOrder("computedKey > sell",
				"finish > sell", "notPublic > sell", "wrapped > sell", "javaLock > sell", "leaseOfAnotherBean > sell",
				"checksItsCaller > sell", "afterPropertiesSet > sell", "toString > sell");
	}

	@Test
	void refusalNamesTheAnnotationOfAJob() {
		assertThat(StartupWarnings.refusals(WarmUp.class)).singleElement()
			.asString()
			.startsWith("Invalid @ScheduledLock on");
		assertThat(StartupWarnings.selfInvocations(LockedWarmUp.class)).isEmpty();
	}

	public static class Stock {

		@DistributedLock(name = "stock", key = "#id")
		public boolean sell(long id) {
			return LockLease.current().isPresent();
		}

	}

	public static class Mistaken extends Stock {

		public boolean order(long id) {
			return sell(id);
		}

	}

	record OtherBean(Stock stock) {

		boolean order(long id) {
			return this.stock.sell(id);
		}

	}

	public static class SameLock extends Stock {

		@DistributedLock(name = "stock", key = "#id")
		public boolean order(long id) {
			return sell(id);
		}

	}

	public static class InCode extends Stock {

		@Autowired
		LockOperations locks;

		public boolean order(long id) {
			return this.locks.execute(LockSpec.of("stock", id), (lease) -> sell(id));
		}

	}

	interface Locker {

		void run(long id, Runnable work);

		LockLease take(long id);

	}

	public static class Unlocked extends Stock {

		public void loop(List<Long> ids) {
			ids.forEach(this::sell);
		}

		public void viaHelper(long id) {
			helper(id);
		}

		public void inTransaction(TransactionTemplate transaction, long id) {
			transaction.execute((status) -> sell(id));
		}

		public void wrappedFirst(Locker locker, long id) {
			locker.run(id, () -> helper(id));
			helper(id);
		}

		private void helper(long id) {
			sell(id);
		}

	}

	public static class Doubtful extends Stock implements InitializingBean {

		@DistributedLock(name = "stock", key = "#id")
		public void computedKey(String id) {
			sell(Long.parseLong(id));
		}

		@DistributedLock(name = "stock", key = "#id")
		public void order(long id) {
			prepare(id);
		}

		public void prepare(long id) {
			finish(id);
		}

		public void finish(long id) {
			sell(id);
		}

		void notPublic(long id) {
			sell(id);
		}

		public void wrapped(Locker locker, long id) {
			locker.run(id, () -> sell(id));
		}

		public void javaLock(Lock lock, long id) {
			lock.lock();
			try {
				sell(id);
			}
			finally {
				lock.unlock();
			}
		}

		public void leaseOfAnotherBean(Locker locker, long id) {
			try (LockLease lease = locker.take(id)) {
				sell(id);
			}
		}

		public void checksItsCaller(long id) {
			LockLease.ensureCurrent();
			sell(id);
		}

		@Override
		public void afterPropertiesSet() {
			sell(1);
		}

		@Override
		public String toString() {
			return "sold: " + sell(1);
		}

	}

	public static class Rates {

		@Scheduled(cron = "0 0 6 * * *")
		@ScheduledLock(name = "rates")
		public void refresh() {
		}

	}

	public static class WarmUp extends Rates {

		public void ready() {
			refresh();
		}

	}

	public static class LockedWarmUp extends Rates {

		@DistributedLock(name = "rates")
		public void ready() {
			refresh();
		}

	}

}

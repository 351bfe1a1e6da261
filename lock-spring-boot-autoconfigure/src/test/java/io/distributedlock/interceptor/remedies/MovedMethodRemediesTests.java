package io.distributedlock.interceptor.remedies;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.interceptor.remedies.OwnerOnly.PermissionAspect;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Lazy;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows the remedies that move or rename a method. Its lock, its transaction, its
 * access check and its marks must stay.
 */
@Tag("full")
class MovedMethodRemediesTests {

	private static final String WITH_ADVICE = "to another bean, with all advice of its class, such as @Transactional, @PreAuthorize and aspects.";

	private static final String STILL_BYPASSED = "Or give the caller the same lock, or take it with LockOperations; the "
			+ "locked method's own @Transactional and other advice then stay bypassed.";

	@RegisterExtension
	private final Installation installation = new Installation();

	private final Journal journal = this.installation.journal;

	@Test
	void lockedMethodMovesWithTheAdviceOfItsClass() {
		assertThat(this.installation.refusalOf(SelfCallingShop.class))
			.contains("Move the locked method " + WITH_ADVICE);

		ApplicationContext instance = this.installation.start(Shop.class, Sales.class, Stock.class,
				PermissionAspect.class);
		Shop shop = instance.getBean(Shop.class);
		Sales sales = instance.getBean(Sales.class);
		assertThat(this.journal.excludes(() -> shop.order("tea"), () -> instance.getBean(Stock.class).refill("tea")))
			.isTrue();
		assertThatExceptionOfType(ArithmeticException.class).isThrownBy(() -> sales.sell(Journal.FAULTY));
		PermissionAspect.assertDeniedToAStranger(instance, () -> sales.sell("tea"));
		assertThat(this.journal.entries()).containsExactly("sold tea", "refilled tea");
	}

	@ParameterizedTest
	@ValueSource(classes = { LockedCaller.class, CallerWithLockOperations.class })
	void callerThatTakesTheLockExcludesOthersButLacksTheTransactionOfTheLockedMethod(Class<? extends Ordering> caller) {
		assertThat(this.installation.refusalOf(SelfCallingShop.class)).endsWith(STILL_BYPASSED);

		ApplicationContext instance = this.installation.start(caller, Stock.class);
		Ordering shop = instance.getBean(Ordering.class);
		assertThat(this.journal.excludes(() -> shop.order("tea"), () -> instance.getBean(Stock.class).refill("tea")))
			.isTrue();
		assertThatExceptionOfType(ArithmeticException.class).isThrownBy(() -> shop.order(Journal.FAULTY));
		assertThat(this.journal.entries()).containsExactly("sold tea", "refilled tea", "sold faulty");
	}

	@Test
	void callerOfAMethodWithOnceForMovesSoThatEarlierRefundsStayDuplicates() {
		this.installation.start(Refunds.class, PermissionAspect.class).getBean(Refunds.class).refund("1");
		assertThat(this.installation.refusalOf(SelfCallingRefunds.class)).endsWith(
				"Move the caller " + WITH_ADVICE + " A method with 'onceFor' forgets its successes if it is moved, and "
						+ "'onceFor' on the caller does not cover the locked method.");

		ApplicationContext instance = this.installation.start(Refunds.class, BulkRefunds.class, PermissionAspect.class);
		BulkRefunds bulk = instance.getBean(BulkRefunds.class);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> bulk.refundAll("1"));
		assertThatExceptionOfType(ArithmeticException.class).isThrownBy(() -> bulk.refundAll("2", Journal.FAULTY));
		PermissionAspect.assertDeniedToAStranger(instance, () -> bulk.refundAll("3"));
		bulk.refundAll("4");
		assertThat(this.journal.entries()).containsExactly("refunded 1", "refunded 4");
	}

	@Test
	void renamingTheNewerOverloadKeepsTheLockAndTheMarksOfTheOlder() {
		// A mark names its class, so one class stands for the old and the new version
		this.installation.start(RenamedHandlers.class).getBean(RenamedHandlers.class).on(new Paid(1));
		assertThat(this.installation.refusalOf(OverloadedHandlers.class))
			.contains("Rename all but the oldest of these methods, and leave their locks as they are.");

		RenamedHandlers handlers = this.installation.start(RenamedHandlers.class).getBean(RenamedHandlers.class);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> handlers.on(new Paid(1)));
		assertThat(this.journal.excludes(() -> handlers.on(new Paid(2)), () -> handlers.onCancelled(new Cancelled(2))))
			.isTrue();
		assertThat(this.journal.entries()).containsExactly("paid 1", "paid 2", "cancelled 2");
	}

	@Test
	void overloadsThatMustCountAsOneShareAMethodOfAnotherBean() {
		assertThat(this.installation.refusalOf(OverloadedHandlers.class))
			.endsWith("If they must count as one, let them call one method of another bean, "
					+ "which takes over their work, lock, onceFor and advice. A renamed or moved method forgets "
					+ "its successes.");

		ApplicationContext instance = this.installation.start(DelegatingHandlers.class, Outcomes.class,
				RenamedHandlers.class);
		DelegatingHandlers handlers = instance.getBean(DelegatingHandlers.class);
		RenamedHandlers others = instance.getBean(RenamedHandlers.class);
		assertThat(this.journal.excludes(() -> handlers.on(new Paid(1)), () -> others.onCancelled(new Cancelled(1))))
			.isTrue();
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> handlers.on(new Cancelled(1)));
		assertThat(this.journal.entries()).containsExactly("paid 1", "cancelled 1");
	}

	@Test
	void lazyInjectionGivesAJobInACircularReferenceItsLock() {
		assertThat(this.installation.refusalOf(Scheduling.class, JobInACycle.class, Partner.class))
			.contains("Add @Lazy wherever that bean is injected.");

		ApplicationContext instance = this.installation.start(Scheduling.class, JobInACycle.class, LazyPartner.class,
				Stock.class);
		assertThat(this.journal.excludes(scheduledTaskOf(instance), () -> instance.getBean(Stock.class).refill("tea")))
			.isTrue();
		assertThat(this.journal.entries()).containsExactly("counted tea", "refilled tea");
	}

	@Test
	void jobMovesOutOfACircularReferenceWithTheAdviceOfItsClass() {
		assertThat(this.installation.refusalOf(Scheduling.class, JobInACycle.class, Partner.class))
			.endsWith("move the method, with its lock and all advice of its class, to a bean "
					+ "outside the cycle. A moved method forgets the successes of its onceFor.");

		ApplicationContext instance = this.installation.start(Scheduling.class, JobOutsideTheCycle.class, Stock.class,
				PermissionAspect.class);
		assertThat(this.journal.excludes(scheduledTaskOf(instance), () -> instance.getBean(Stock.class).refill("tea")))
			.isTrue();
		PermissionAspect.assertDeniedToAStranger(instance, instance.getBean(JobOutsideTheCycle.class)::count);
		assertThat(this.journal.entries()).containsExactly("counted tea", "refilled tea");
	}

	/**
	 * Return the job as Spring's scheduler would call it.
	 */
	private static Runnable scheduledTaskOf(ApplicationContext instance) {
		return instance.getBean(ScheduledAnnotationBeanPostProcessor.class)
			.getScheduledTasks()
			.iterator()
			.next()
			.getTask()
			.getRunnable();
	}

	interface Orders {

		void order(String sku);

	}

	@Transactional
	@OwnerOnly
	static class SelfCallingShop extends Writer implements Orders {

		@Override
		public void order(String sku) {
			sell(sku);
		}

		@DistributedLock(name = "stock", key = "#sku")
		void sell(String sku) {
			this.journal.write("sold " + sku);
		}

	}

	@Transactional
	@OwnerOnly
	static class Shop {

		@Autowired
		Sales sales;

		void order(String sku) {
			this.sales.sell(sku);
		}

	}

	@Transactional
	@OwnerOnly
	static class Sales extends Writer {

		@DistributedLock(name = "stock", key = "#sku")
		void sell(String sku) {
			this.journal.write("sold " + sku);
		}

	}

	abstract static class Ordering extends Writer implements Orders {

		@DistributedLock(name = "stock", key = "#sku")
		@Transactional
		void sell(String sku) {
			this.journal.write("sold " + sku);
		}

	}

	static class LockedCaller extends Ordering {

		@Override
		@DistributedLock(name = "stock", key = "#sku")
		public void order(String sku) {
			sell(sku);
		}

	}

	static class CallerWithLockOperations extends Ordering {

		@Autowired
		LockOperations locks;

		@Override
		public void order(String sku) {
			this.locks.executeWithoutResult(LockSpec.of("stock", sku), (lease) -> sell(sku));
		}

	}

	@Transactional
	@OwnerOnly
	static class Refunds extends Writer {

		@DistributedLock(name = "refund", key = "#id", onceFor = "1h")
		void refund(String id) {
			this.journal.write("refunded " + id);
		}

	}

	interface Bulk {

		void refundAll(String... ids);

	}

	static class SelfCallingRefunds extends Refunds implements Bulk {

		@Override
		public void refundAll(String... ids) {
			for (String id : ids) {
				refund(id);
			}
		}

	}

	@Transactional
	@OwnerOnly
	static class BulkRefunds {

		@Autowired
		Refunds refunds;

		void refundAll(String... ids) {
			for (String id : ids) {
				this.refunds.refund(id);
			}
		}

	}

	record Paid(long order) {

	}

	record Cancelled(long order) {

	}

	static class OverloadedHandlers {

		@DistributedLock(name = "order", key = "#event.order", onceFor = "1h")
		void on(Paid event) {
		}

		@DistributedLock(name = "order", key = "#event.order", onceFor = "1h")
		void on(Cancelled event) {
		}

	}

	static class RenamedHandlers extends Writer {

		@DistributedLock(name = "order", key = "#event.order", onceFor = "1h")
		void on(Paid event) {
			this.journal.write("paid " + event.order());
		}

		@DistributedLock(name = "order", key = "#event.order", onceFor = "1h")
		void onCancelled(Cancelled event) {
			this.journal.write("cancelled " + event.order());
		}

	}

	static class DelegatingHandlers {

		@Autowired
		Outcomes outcomes;

		void on(Paid event) {
			this.outcomes.settle(event.order(), "paid");
		}

		void on(Cancelled event) {
			this.outcomes.settle(event.order(), "cancelled");
		}

	}

	static class Outcomes extends Writer {

		@DistributedLock(name = "order", key = "#order", onceFor = "1h")
		void settle(long order, String outcome) {
			this.journal.write(outcome + " " + order);
		}

	}

	@OwnerOnly
	static class JobInACycle extends Writer {

		@Autowired
		Cycle partner;

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "stock", key = "'tea'")
		void count() {
			this.journal.write("counted tea");
		}

	}

	interface Cycle {

	}

	static class Partner implements Cycle {

		@Autowired
		JobInACycle job;

	}

	static class LazyPartner implements Cycle {

		@Autowired
		@Lazy
		JobInACycle job;

	}

	@OwnerOnly
	static class JobOutsideTheCycle extends Writer {

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "stock", key = "'tea'")
		void count() {
			this.journal.write("counted tea");
		}

	}

}

package io.distributedlock.interceptor.selfcall;

import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.interceptor.StartupWarnings;
import io.distributedlock.testsupport.OwnLog;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.EventListener;
import org.springframework.messaging.handler.annotation.MessageMapping;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.web.bind.annotation.PostMapping;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the self-invocations of jobs, web handlers and message listeners, for which no
 * caller can hold a lock, and those that only stand in for a call of the proxy.
 */
@Tag("internals")
class EntryPointSelfInvocationsTests {

	private static final String DAILY = "0 0 6 * * *";

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	@Test
	void entryPointWithoutALockOfThatNameIsRefused() {
		assertThat(StartupWarnings.selfInvocations(Mistaken.class, JobCallsJob.class)).containsExactlyInAnyOrder(
				"job > credit (refused)", "task > credit (refused)", "handler > credit (refused)",
				"listener > credit (refused)", "monthly > daily (refused)");
	}

	@Test
	void entryPointThatMayHoldTheLockOnlyCausesAWarning() {
		assertThat(StartupWarnings.selfInvocations(Doubtful.class)).containsExactlyInAnyOrder("computedKey > credit",
				"underItsPublisher > credit", "onTheProxy > credit", "coarserLock > credit", "countAll > count");
	}

	@Test
	void jobIsNotToldToTakeASecondAnnotation() {
		this.runner.withBean(Interest.class)
			.run((context) -> assertThat(context).getFailure()
				.isInstanceOf(InvalidLockDefinitionException.class)
				.hasMessageContaining("Interest.pay() calls it without its lock 'wallet'")
				.hasMessageContaining("and aspects. Or take its lock with LockOperations;"));
	}

	@Test
	void lenientValidationStartsWithAWarning() {
		try (OwnLog log = new OwnLog()) {
			this.runner.withBean(Interest.class)
				.withPropertyValues("distributed-lock.validation=warn")
				.run((context) -> assertThat(context.getBean(Interest.class).pay()).isEqualTo("interest"));
			assertThat(log.warnings()).filteredOn((warning) -> warning.contains("calls it without its lock"))
				.hasSize(1);
		}
	}

	@Test
	void eachRemedyStartsAndHoldsTheLock() {
		this.runner.withBean("wallets", Wallets.class).withBean(Remedies.class).run((context) -> {
			Remedies remedies = context.getBean(Remedies.class);
			assertThat(
					List.of(remedies.jobWithOtherBean(), remedies.jobWithOperations(), remedies.handlerWithOtherBean(1),
							remedies.handlerWithSameLock(1), remedies.handlerWithOperations(1)))
				.containsOnly("wallet::1");
		});
	}

	@Test
	void callThatStandsInForTheProxyStartsAndHoldsTheLock() {
		this.runner.withBean(Guarded.class).run((context) -> {
			assertThat(context.getBean(Guarded.class).pay()).isEqualTo("wallet::1");
			assertThat(context.getBean(Guarded.class).job()).isEqualTo("wallet::1");
		});
	}

	@Test
	void callOfAnotherMethodThroughTheProxyIsNoExcuse() {
		assertThat(StartupWarnings.selfInvocations(HalfGuarded.class)).containsExactly("pay > credit (refused)");
	}

	public static class Wallets {

		@DistributedLock(name = "wallet", key = "#id")
		public String credit(long id) {
			return LockLease.current().map(LockLease::key).orElse("no lock");
		}

	}

	public static class Interest extends Wallets {

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "interest")
		public @Nullable String pay() {
			return credit(1);
		}

	}

	public static class Mistaken extends Wallets {

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "wallet-interest")
		public void job() {
			credit(1);
		}

		@Scheduled(cron = DAILY)
		void task() {
			List.of(1L).forEach(this::credit);
		}

		@PostMapping("/credits")
		void handler(long id) {
			credit(id);
		}

		@MessageMapping("credits")
		@DistributedLock(name = "message", key = "#id")
		void listener(long id) {
			credit(id);
		}

	}

	public static class JobCallsJob {

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "daily")
		void daily() {
		}

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "monthly")
		void monthly() {
			daily();
		}

	}

	public static class Doubtful extends Wallets {

		@PostMapping("/a")
		@DistributedLock(name = "wallet", key = "#text.trim()")
		void computedKey(String text) {
			credit(Long.parseLong(text));
		}

		@EventListener
		void underItsPublisher(Long id) {
			credit(id);
		}

		@PostMapping("/b")
		@SuppressWarnings("unused")
		private void onTheProxy(long id) {
			credit(id);
		}

		@DistributedLock(name = "customer", key = "#id")
		public void coarserLock(long id) {
			credit(id);
		}

		@DistributedLock(name = "stock", mode = LockMode.SHARED)
		@DistributedLock(name = "stock", key = "#sku")
		public void count(String sku) {
		}

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "stock")
		void countAll() {
			count("a");
		}

	}

	public static class Remedies extends Wallets {

		@Autowired
		Wallets wallets;

		@Autowired
		LockOperations locks;

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "first")
		@Nullable String jobWithOtherBean() {
			return this.wallets.credit(1);
		}

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "second")
		@Nullable String jobWithOperations() {
			return this.locks.execute(LockSpec.of("wallet", 1), (lease) -> credit(1));
		}

		@PostMapping("/a")
		String handlerWithOtherBean(long id) {
			return this.wallets.credit(id);
		}

		@PostMapping("/b")
		@DistributedLock(name = "wallet", key = "#id")
		String handlerWithSameLock(long id) {
			return credit(id);
		}

		@PostMapping("/c")
		String handlerWithOperations(long id) {
			return this.locks.execute(LockSpec.of("wallet", id), (lease) -> credit(id));
		}

	}

	public static class Guarded extends Wallets {

		@Autowired
		@Lazy
		Guarded self;

		public String pay() {
			if (this.self != null) {
				return this.self.credit(1);
			}
			return credit(1);
		}

		@Scheduled(cron = DAILY)
		@ScheduledLock(name = "interest")
		@Nullable String job() {
			return (this.self != null) ? this.self.credit(1) : credit(1);
		}

	}

	public static class HalfGuarded extends Wallets {

		HalfGuarded self;

		public void pay() {
			this.self.close();
			credit(1);
		}

		@DistributedLock(name = "books")
		public void close() {
		}

	}

}

package io.distributedlock.interceptor.remedies;

import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import javax.sql.DataSource;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import io.distributedlock.ScheduledLock;
import io.distributedlock.interceptor.remedies.OwnerOnly.PermissionAspect;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.support.SimpleCacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.retry.RetryCallback;
import org.springframework.retry.RetryContext;
import org.springframework.retry.RetryListener;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.EnableRetry;
import org.springframework.retry.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.TaskManagementConfigUtils;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows the remedies for advice on the wrong side of a lock. The advice of other
 * methods must work as before.
 */
@Tag("full")
class AdviceOrderRemediesTests {

	@RegisterExtension
	private final Installation installation = new Installation();

	private final Journal journal = this.installation.journal;

	@Test
	void removingAFallbackLeavesTheTenantFilterInsideTheTransactions() {
		assertThat(this.installation.refusalOf(OrdersWithFallback.class, DataPermissionAspect.class))
			.contains("Remove the fallback.")
			.doesNotContain("@Order");

		ApplicationContext instance = this.installation.start(Orders.class, DataPermissionAspect.class, Invoices.class);
		assertThat(instance.getBean(Orders.class).place(1)).isEqualTo("order 1");
		assertThat(instance.getBean(Invoices.class).visibleTenants()).containsExactly("acme");
	}

	@Test
	void tenantFilterBeforeTheTransactionsWouldShowAllTenants() {
		ApplicationContext instance = this.installation.start(TenantFilterAt200.class, Invoices.class);
		assertThat(instance.getBean(Invoices.class).visibleTenants()).containsExactly("acme", "globex");
	}

	@Test
	void callerThatCatchesADuplicateReadsThroughACheckedMethod() {
		assertThat(this.installation.refusalOf(OrdersWithFallback.class, PermissionAspect.class))
			.contains("Remove the fallback. A duplicate still skips that advice, so a caller "
					+ "that catches DuplicateCallException must read the result through a method with the same "
					+ "check.");

		ApplicationContext instance = this.installation.start(Orders.class, OrderController.class,
				PermissionAspect.class);
		OrderController controller = instance.getBean(OrderController.class);
		assertThat(controller.place(1)).isEqualTo("order 1");
		assertThat(controller.place(1)).isEqualTo("order 1");
		PermissionAspect.assertDeniedToAStranger(instance, () -> controller.place(1));
		assertThat(this.journal.entries()).containsExactly("placed 1");
	}

	@Test
	void accessCheckOfOneMethodMovesToItsCallerAndStaysOnTheOthers() {
		assertThat(this.installation.warningOf(CheckedReports.class, PermissionAspect.class))
			.contains("If the check needs no transaction, move it to another bean for this "
					+ "method only, and let all callers go through that bean.");

		ApplicationContext instance = this.installation.start(Reports.class, ReportDesk.class, PermissionAspect.class);
		ReportDesk desk = instance.getBean(ReportDesk.class);
		try (LockLease busy = instance.getBean(LockOperations.class).acquireAsync(LockSpec.of("report")).join()) {
			assertThat(desk.refresh()).isEqualTo("previous");
			PermissionAspect.assertDeniedToAStranger(instance, desk::refresh);
		}
		PermissionAspect.assertDeniedToAStranger(instance, instance.getBean(Reports.class)::delete);
		assertThat(this.journal.entries()).isEmpty();
	}

	@Test
	void codeOfAJobMovesWithItsTransactionAndItsTenantFilter() {
		assertThat(this.installation.warningOf(TransactionsAt100.class, Scheduling.class, TransactionalJob.class))
			.contains("Move its code to another bean, with its transaction and any aspect "
					+ "that needs it, such as a tenant filter. Call that from the job, which keeps its lock but "
					+ "has no transaction.");

		ApplicationContext instance = this.installation.start(TransactionsAt100.class, TenantFilterAt200.class,
				Scheduling.class, DelegatingJob.class, Billing.class, Invoices.class, Stock.class);
		DelegatingJob job = instance.getBean(DelegatingJob.class);
		assertThat(this.journal.excludes(job::run, instance.getBean(Stock.class)::refillAll)).isTrue();
		assertThat(instance.getBean(Invoices.class).visibleTenants()).containsExactly("acme");
		assertThat(this.journal.entries()).containsExactly("billed [acme]", "refilled all");
	}

	@Test
	void ordersOfTheManualKeepTheTenantFilterInsideTheTransactions() {
		assertThat(this.installation.warningOf(TransactionsAt100.class, Scheduling.class, TransactionalJob.class))
			.contains("To change the order instead, see docs/advice-order.md#changing-the-order.");
		assertThat(Path.of("../docs/advice-order.md")).content(StandardCharsets.UTF_8)
			.contains("| 410 | `distributed-lock.advisor-order`", "| 420 | `@EnableTransactionManagement` |",
					"| none | `@EnableCaching`, and aspects that need the transaction |");

		this.installation.set("distributed-lock.advisor-order=410");
		ApplicationContext instance = this.installation.start(TransactionsAt420.class, DataPermissionAspect.class,
				Scheduling.class, TransactionalJob.class, Invoices.class);
		instance.getBean(TransactionalJob.class).run();
		assertThat(instance.getBean(Invoices.class).visibleTenants()).containsExactly("acme");
		assertThat(this.journal.entries()).containsExactly("billed [acme]");
	}

	@Test
	void codeMovesWithItsCacheAnnotationsSoThatItEvictsUnderTheLockAndAfterTheCommit() {
		assertThat(this.installation.warningOf(CachesFirst.class, EvictingSales.class))
			.contains("Move its code to another bean, with its cache annotations, its "
					+ "transaction and any aspect that needs it. Call that from this method, which keeps its lock "
					+ "and other annotations, but has no transaction.");

		ApplicationContext instance = this.installation.start(CachesFirst.class, DelegatingSales.class, SalesCode.class,
				DataPermissionAspect.class, PermissionAspect.class);
		DelegatingSales sales = instance.getBean(DelegatingSales.class);
		sales.sell("tea");
		assertThat(instance.getBean(WatchedCache.class).evictions).containsExactly(new Eviction(true, false));
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> sales.sell("tea"));
		assertThatExceptionOfType(ArithmeticException.class).isThrownBy(() -> sales.sell(Journal.FAULTY));
		PermissionAspect.assertDeniedToAStranger(instance, () -> sales.sell("rice"));
		assertThat(this.journal.entries()).containsExactly("[acme] sold tea");
	}

	@Test
	void cachesOfOtherBeansKeepTheirOrderSoATransactionReadsItsOwnPrice() {
		assertThat(this.installation.warningOf(CachesFirst.class, EvictingSales.class)).doesNotContain("@EnableCaching",
				"transaction-aware");

		ApplicationContext instance = this.installation.start(CachesFirst.class, DelegatingSales.class, SalesCode.class,
				Prices.class);
		Prices prices = instance.getBean(Prices.class);
		prices.set("tea", "10");
		assertThat(prices.of("tea")).isEqualTo("10");
		String quote = new TransactionTemplate(instance.getBean(JdbcTransactionManager.class))
			.execute((transaction) -> {
				prices.set("tea", "20");
				return prices.of("tea");
			});
		assertThat(quote).isEqualTo("20");
	}

	@Test
	void asyncMovesToACallerTogetherWithTheAccessCheck() {
		assertThat(this.installation.warningOf(WovenAsync.class, AsyncImport.class))
			.contains("Move @Async and any access check to a method of another bean that "
					+ "calls this one, and let all callers use that. They no longer learn of a busy lock, so see "
					+ "docs/advice-order.md#calls-that-nobody-waits-for.");

		ApplicationContext instance = this.installation.start(ImportStarter.class, BlockingImport.class, Stock.class,
				PermissionAspect.class);
		ImportStarter starter = instance.getBean(ImportStarter.class);
		PermissionAspect.assertDeniedToAStranger(instance, starter::start);
		assertThat(this.journal.excludes(() -> starter.start().join(), instance.getBean(Stock.class)::refillAll))
			.isTrue();
		assertThat(this.journal.entries()).containsExactly("imported", "refilled all");
	}

	@Test
	void retriesOutsideTheLockRepeatABusyCallButNoDuplicate() {
		assertThat(this.installation.warningOf(RetriesInside.class, RetriedShipping.class)).contains(
				"write @EnableRetry(order = Ordered.LOWEST_PRECEDENCE - 10)",
				"Exclude DuplicateCallException and LockLostException from the retries");

		ApplicationContext instance = this.installation.start(RetriesOutside.class, RetriedShipping.class,
				ReleaseAfterFailure.class);
		RetriedShipping shipping = instance.getBean(RetriedShipping.class);
		ReleaseAfterFailure holder = instance.getBean(ReleaseAfterFailure.class);
		holder.lease = instance.getBean(LockOperations.class).acquireAsync(LockSpec.of("order", 1)).join();
		shipping.ship(1);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> shipping.ship(1));
		assertThatExceptionOfType(ArithmeticException.class).isThrownBy(shipping::printLabel);
		assertThat(holder.failures).containsExactly(LockNotAcquiredException.class, DuplicateCallException.class,
				ArithmeticException.class, ArithmeticException.class);
		assertThat(this.journal.entries()).containsExactly("shipped 1");
	}

	/**
	 * Marks the beans whose transactions see only the current tenant.
	 */
	@Retention(RetentionPolicy.RUNTIME)
	@Inherited
	@interface TenantData {

	}

	/**
	 * Limits the connection of a transaction to one tenant, as a filter of Hibernate or
	 * {@code SET LOCAL} does. Before the transaction, it has no effect.
	 */
	@Aspect
	static class DataPermissionAspect {

		@Autowired
		DataSource database;

		@Before("@within(io.distributedlock.interceptor.remedies.AdviceOrderRemediesTests.TenantData)")
		void filter() {
			new JdbcTemplate(this.database).execute("set @tenant = 'acme'");
		}

	}

	@Aspect
	@Order(200)
	static class TenantFilterAt200 extends DataPermissionAspect {

	}

	abstract static class TenantReader extends Writer {

		@Autowired
		DataSource database;

		List<String> tenants() {
			return new JdbcTemplate(this.database)
				.queryForList("select tenant from (values 'acme', 'globex') invoice (tenant) where "
						+ "tenant = coalesce(@tenant, tenant) order by tenant", String.class);
		}

	}

	@TenantData
	static class Invoices extends TenantReader {

		@Transactional(readOnly = true)
		List<String> visibleTenants() {
			return tenants();
		}

	}

	@TenantData
	@OwnerOnly
	static class OrdersWithFallback {

		@DistributedLock(name = "cart", key = "#cart", onceFor = "1h", onContention = OnContention.FALLBACK,
				fallback = "find")
		@Transactional
		String place(long cart) {
			return "order " + cart;
		}

		String find(long cart) {
			return "order " + cart;
		}

	}

	@TenantData
	@OwnerOnly
	static class Orders extends Writer {

		@DistributedLock(name = "cart", key = "#cart", onceFor = "1h")
		@Transactional
		String place(long cart) {
			this.journal.write("placed " + cart);
			return "order " + cart;
		}

		String find(long cart) {
			return "order " + cart;
		}

	}

	static class OrderController {

		@Autowired
		Orders orders;

		String place(long cart) {
			try {
				return this.orders.place(cart);
			}
			catch (DuplicateCallException ex) {
				return this.orders.find(cart);
			}
		}

	}

	@OwnerOnly
	static class CheckedReports {

		@DistributedLock(name = "report", onContention = OnContention.FALLBACK, fallback = "previous")
		String refresh() {
			return "fresh";
		}

		String previous() {
			return "previous";
		}

		void delete() {
		}

	}

	static class Reports extends Writer {

		@DistributedLock(name = "report", onContention = OnContention.FALLBACK, fallback = "previous")
		String refresh() {
			return "fresh";
		}

		String previous() {
			return "previous";
		}

		@OwnerOnly
		void delete() {
			this.journal.write("deleted");
		}

	}

	static class ReportDesk {

		@Autowired
		Reports reports;

		@OwnerOnly
		String refresh() {
			return this.reports.refresh();
		}

	}

	@EnableTransactionManagement(order = 100)
	static class TransactionsAt100 {

	}

	@EnableTransactionManagement(order = 420)
	static class TransactionsAt420 {

	}

	@TenantData
	static class TransactionalJob extends TenantReader {

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "stock")
		@Transactional
		void run() {
			this.journal.write("billed " + tenants());
		}

	}

	static class DelegatingJob {

		@Autowired
		Billing billing;

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "stock")
		void run() {
			this.billing.bill();
		}

	}

	@TenantData
	static class Billing extends TenantReader {

		@Transactional
		void bill() {
			this.journal.write("billed " + tenants());
		}

	}

	@EnableCaching(order = 0)
	@Import(WatchedCache.class)
	static class CachesFirst {

		@Bean
		CacheManager cacheManager(WatchedCache stock) {
			SimpleCacheManager manager = new SimpleCacheManager();
			manager.setCaches(List.of(stock, new ConcurrentMapCache("prices")));
			return manager;
		}

	}

	record Eviction(boolean locked, boolean inTransaction) {

	}

	static class WatchedCache extends ConcurrentMapCache {

		final List<Eviction> evictions = new ArrayList<>();

		WatchedCache() {
			super("stock");
		}

		@Override
		public void evict(Object key) {
			this.evictions.add(new Eviction(LockLease.current().isPresent(),
					TransactionSynchronizationManager.isActualTransactionActive()));
			super.evict(key);
		}

	}

	@TenantData
	static class EvictingSales {

		@OwnerOnly
		@DistributedLock(name = "stock", key = "#sku", onceFor = "1h")
		@CacheEvict("stock")
		@Transactional
		void sell(String sku) {
		}

	}

	static class DelegatingSales {

		@Autowired
		SalesCode code;

		@OwnerOnly
		@DistributedLock(name = "stock", key = "#sku", onceFor = "1h")
		void sell(String sku) {
			this.code.sell(sku);
		}

	}

	@TenantData
	static class SalesCode extends TenantReader {

		@CacheEvict("stock")
		@Transactional
		void sell(String sku) {
			this.journal.write(tenants() + " sold " + sku);
		}

	}

	static class Prices extends Writer {

		@Cacheable("prices")
		String of(String sku) {
			return this.journal.entries().getLast();
		}

		@CacheEvict(cacheNames = "prices", key = "#sku")
		@Transactional
		void set(String sku, String price) {
			this.journal.write(price);
		}

	}

	/**
	 * The library knows woven code only by this bean.
	 */
	static class WovenAsync {

		@Bean(TaskManagementConfigUtils.ASYNC_EXECUTION_ASPECT_BEAN_NAME)
		Object aspect() {
			return new Object();
		}

	}

	static class AsyncImport {

		@OwnerOnly
		@Async
		@DistributedLock(name = "stock")
		void load() {
		}

	}

	/**
	 * Does what weaving makes of {@code @Async}: it changes the thread inside all
	 * proxies.
	 */
	static class ImportStarter {

		@Autowired
		BlockingImport work;

		@OwnerOnly
		CompletableFuture<Void> start() {
			return CompletableFuture.runAsync(this.work::load, new SimpleAsyncTaskExecutor());
		}

	}

	static class BlockingImport extends Writer {

		@DistributedLock(name = "stock")
		void load() {
			this.journal.write("imported");
		}

	}

	@EnableRetry(order = Ordered.LOWEST_PRECEDENCE)
	static class RetriesInside {

	}

	@EnableRetry(order = Ordered.LOWEST_PRECEDENCE - 10)
	static class RetriesOutside {

	}

	static class RetriedShipping extends Writer {

		@Retryable(noRetryFor = { DuplicateCallException.class, LockLostException.class }, backoff = @Backoff(1))
		@DistributedLock(name = "order", key = "#order", onceFor = "1h")
		void ship(long order) {
			this.journal.write("shipped " + order);
		}

		@Retryable(maxAttempts = 2, backoff = @Backoff(1))
		@Transactional
		void printLabel() {
			this.journal.write(Journal.FAULTY);
		}

	}

	static class ReleaseAfterFailure implements RetryListener {

		final List<Class<?>> failures = new ArrayList<>();

		LockLease lease;

		@Override
		public <T, E extends Throwable> void onError(RetryContext context, RetryCallback<T, E> callback,
				Throwable failure) {
			this.failures.add(failure.getClass());
			this.lease.release();
		}

	}

}

package io.distributedlock.overload;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.support.GenericApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Follows the advice to set {@code maxWaiters}, beside a job that takes the same lock.
 */
@Tag("full")
@Tag("boot-neutral")
@Timeout(120)
class WaiterLimitRemedyTests {

	private static final Duration PATIENCE = Duration.ofMinutes(1);

	private static final Executor NEW_THREAD = Thread.ofPlatform()::start;

	@AutoClose
	private final OwnLog log = new OwnLog();

	private final List<String> done = new CopyOnWriteArrayList<>();

	@Test
	void limitOnTheMethodOfWebRequestsRefusesThemButNotAJob() {
		try (WebContext web = new WebContext()) {
			web.refresh();
			assertThat(new ThreadGuard().protect(web)).isFalse();
		}
		assertThat(this.log.warnings()).singleElement()
			.asString()
			.contains("The thread guard is off",
					"set 'maxWaiters' in the annotations of hot methods that only web requests call");

		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory", "distributed-lock.wait-time=1m")
			.withBean(Stock.class, () -> new Stock(this.done))
			.run((context) -> {
				Stock stock = context.getBean(Stock.class);
				LockTemplate locks = context.getBean(LockTemplate.class);
				callWhileTheStockIsBusy(stock, locks).forEach((call) -> assertThat(call).succeedsWithin(PATIENCE));
				assertThat(this.done).containsExactlyInAnyOrder("sale", "restock");
			});
	}

	/**
	 * Return the calls that wait: the first sale, and the job.
	 */
	private List<CompletableFuture<Void>> callWhileTheStockIsBusy(Stock stock, LockTemplate locks) {
		return locks.execute(LockSpec.of("stock"), (lease) -> {
			CompletableFuture<Void> sale = CompletableFuture.runAsync(stock::sell, NEW_THREAD);
			await().atMost(PATIENCE).until(() -> waiters(locks) == 1);
			CompletableFuture<Void> job = CompletableFuture.runAsync(stock::restock, NEW_THREAD);
			await().atMost(PATIENCE).until(() -> job.isDone() || waiters(locks) == 2);
			assertThat(CompletableFuture.runAsync(stock::sell, NEW_THREAD)).failsWithin(PATIENCE.dividedBy(2))
				.withThrowableThat()
				.withCauseInstanceOf(LockNotAcquiredException.class);
			return List.of(sale, job);
		});
	}

	private static int waiters(LockTemplate locks) {
		return locks.activity(10).waits().size();
	}

	static class Stock {

		private final List<String> done;

		Stock(List<String> done) {
			this.done = done;
		}

		@DistributedLock(name = "stock", maxWaiters = "1")
		void sell() {
			this.done.add("sale");
		}

		@DistributedLock(name = "stock")
		void restock() {
			this.done.add("restock");
		}

	}

	/**
	 * Stands for a context and its Jetty, whose pool does not tell the length of its
	 * queue.
	 */
	public static class WebContext extends GenericApplicationContext implements Executor {

		public WebContext getWebServer() {
			return this;
		}

		public WebContext getServer() {
			return this;
		}

		public Executor getThreadPool() {
			return this;
		}

		public int getMaxThreads() {
			return 200;
		}

		@Override
		public void execute(Runnable request) {
			request.run();
		}

	}

}

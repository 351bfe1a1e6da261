package io.distributedlock.overload;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntFunction;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.test.Simulation;
import io.distributedlock.testsupport.Patience;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ThreadGuard} in Tomcat.
 */
@ExtendWith(OutputCaptureExtension.class)
@Timeout(120)
class ThreadGuardIntegrationTests {

	private static final int FLOOD = 10 * WebShop.THREADS;

	private static final String WARNING = "Waiters crowd the 8 threads of the web server";

	private static final IntFunction<String> ONE_KEY = (i) -> "/claim?id=hot";

	private static final IntFunction<String> MANY_KEYS = (i) -> "/claim?id=" + i;

	/**
	 * The guard acts only after callers have timed out, so their wait is brief. The
	 * floods go on until it does, however slow the machine is.
	 */
	@Test
	void guardRefusesWaitersThatUseUpTheThreadsOfTheServer(CapturedOutput output) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=200ms",
				"--spring.autoconfigure.exclude=org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration");
				Simulation holder = shop.locks().holdElsewhere("coupon::hot")) {
			Patience.await().until(() -> {
				assertThat(shop.get(FLOOD / 2, ONE_KEY)).extracting(CompletableFuture::join).doesNotContain(200);
				return shop.refused() > 0 && output.toString().contains(WARNING);
			});
		}
	}

	@Test
	@Tag("full")
	@Tag("internals")
	void surplusCallersOfAHotKeyAreRefusedAndFreeLocksAreGranted(CapturedOutput output) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=500ms");
				Simulation holder = shop.locks().holdElsewhere("coupon::hot")) {
			List<CompletableFuture<Integer>> flood = shop.get(FLOOD, ONE_KEY);
			soon().until(() -> shop.refused() > 0);
			assertThat(shop.get("/claim?id=free").join()).isEqualTo(200);
			assertThat(flood).extracting(CompletableFuture::join).containsOnly(409);
			assertThat(output).contains(WARNING).contains("lock 'coupon::hot'");
		}
	}

	@Test
	@Tag("full")
	void surplusCallersInAnOutageAreToldSoWithoutAFloodInTheLog(CapturedOutput output) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=500ms",
				"--distributed-lock.response-timeout=500ms")) {
			assertThat(shop.get("/claim?id=1").join()).isEqualTo(200);
			int start = output.length();
			try (Simulation outage = shop.locks().outage()) {
				assertThat(shop.get(FLOOD, MANY_KEYS)).extracting(CompletableFuture::join).containsOnly(503);
			}
			assertThat(shop.refused()).isPositive();
			assertThat(output.toString().substring(start).lines()).hasSizeLessThan(FLOOD / 4)
				.anyMatch((line) -> line.contains(WARNING));
			assertThat(shop.get("/claim?id=1").join()).isEqualTo(200);
		}
	}

	/**
	 * The last flood gets exceptions, and shows that the load suffices for refusals.
	 */
	@Test
	@Tag("full")
	void callersThatWouldGetNoExceptionAreNotRefusedForABusyLock() {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=300ms",
				"--spring.datasource.hikari.maximum-pool-size=20",
				"--logging.level.org.springframework.transaction=off");
				Simulation holder = shop.locks().holdElsewhere("stock")) {
			for (String path : List.of("/store-or-skip", "/store-or-fall-back", "/try-to-store",
					"/order?ownTransaction=false", "/order?ownTransaction=true")) {
				assertThat(shop.get(FLOOD / 2, (i) -> path)).extracting(CompletableFuture::join).containsOnly(200);
				assertThat(shop.refused()).as("refusals of %s", path).isZero();
			}
			assertThat(shop.get(FLOOD, (i) -> "/store")).extracting(CompletableFuture::join).containsOnly(409);
			assertThat(shop.refused()).isPositive();
		}
	}

	@Test
	@Tag("full")
	@Tag("internals")
	void outageRefusesCallersThatWouldSkipButNoListenersOfATransaction() {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=300ms",
				"--distributed-lock.response-timeout=300ms", "--logging.level.org.springframework.transaction=off");
				Simulation outage = shop.locks().outage()) {
			assertThat(shop.get(FLOOD / 2, (i) -> "/order?ownTransaction=false")).extracting(CompletableFuture::join)
				.containsOnly(200);
			assertThat(shop.refused()).isZero();
			assertThat(shop.get(FLOOD, (i) -> "/store-or-skip")).extracting(CompletableFuture::join).containsOnly(503);
			assertThat(shop.refused()).isPositive();
		}
	}

	/**
	 * The wait time outlasts the test, so only the guard can free a thread.
	 */
	@Test
	void retriesEndForQueuedRequestsAndOtherwiseOutlastTheOutage(CapturedOutput output) throws Exception {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=10m",
				"--spring.autoconfigure.exclude=org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration")) {
			assertThat(shop.get("/edit").join()).isEqualTo(200);
			List<CompletableFuture<Integer>> flood;
			CompletableFuture<Void> background;
			try (Simulation outage = shop.locks().outage()) {
				background = CompletableFuture.runAsync(shop.editor()::extend, (task) -> new Thread(task).start());
				flood = shop.get(2 * WebShop.THREADS, (i) -> "/extend");
				Patience.await()
					.until(() -> flood.stream().filter(CompletableFuture::isDone).count() >= WebShop.THREADS);
			}
			background.get();
			assertThat(flood).extracting(CompletableFuture::join)
				.containsOnly(200, 503)
				.filteredOn((status) -> status == 503)
				.hasSize((int) shop.refused());
			assertThat(output).containsOnlyOnce("A call for lock 'document' has stopped retrying");
		}
	}

	@ParameterizedTest
	@CsvSource({ "/extend, false", "/extend-after-commit, true" })
	@Tag("full")
	void retriesGoOnWithoutTheGuardAndWhileATransactionCompletes(String path, boolean guard) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=50s",
				"--spring.datasource.hikari.maximum-pool-size=20", "--distributed-lock.web.thread-guard=" + guard)) {
			assertThat(shop.get("/edit").join()).isEqualTo(200);
			List<CompletableFuture<Integer>> flood;
			try (Simulation outage = shop.locks().outage()) {
				flood = shop.get(2 * WebShop.THREADS, (i) -> path);
				soon().during(Duration.ofSeconds(1)).until(() -> shop.pool().queued().getAsInt() >= WebShop.THREADS);
			}
			assertThat(flood).extracting(CompletableFuture::join).containsOnly(200);
			assertThat(shop.refused()).isZero();
		}
	}

	@Test
	@Tag("full")
	void switchLetsAllCallersWait() {
		assertNoneRefused("--distributed-lock.web.thread-guard=false");
	}

	@Test
	@Tag("full")
	void virtualThreadsWaitWithoutALimit() {
		assertNoneRefused("--spring.threads.virtual.enabled=true");
	}

	private static void assertNoneRefused(String setting) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=300ms", setting);
				Simulation holder = shop.locks().holdElsewhere("coupon::hot")) {
			assertThat(shop.get(FLOOD / 2, ONE_KEY)).extracting(CompletableFuture::join).containsOnly(409);
			assertThat(shop.refused()).isZero();
		}
	}

	/**
	 * The requests fill all threads, and more queue behind them for a second.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	@Tag("full")
	void burstAndFailoverAreServedWithAndWithoutTheGuard(boolean guard) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=50s",
				"--distributed-lock.web.thread-guard=" + guard)) {
			assertAllServedAfter(shop.locks().holdElsewhere("coupon::hot"), shop, ONE_KEY);
			assertAllServedAfter(shop.locks().outage(), shop, MANY_KEYS);
			assertThat(shop.refused()).isZero();
		}
	}

	private static void assertAllServedAfter(Simulation obstacle, WebShop shop, IntFunction<String> path) {
		List<CompletableFuture<Integer>> burst = shop.get(FLOOD, path);
		soon().during(Duration.ofSeconds(1)).until(() -> shop.waiting() == WebShop.THREADS);
		obstacle.close();
		assertThat(burst).extracting(CompletableFuture::join).containsOnly(200);
	}

	/**
	 * The flood is refused meanwhile. The other callers have the same wait time, and try
	 * again whenever it is over.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	@Tag("full")
	void callersOutsideRequestsWaitTheirTimeWithAndWithoutTheGuard(boolean guard) throws Exception {
		ExecutorService workers = Executors.newCachedThreadPool();
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=300ms",
				"--distributed-lock.web.thread-guard=" + guard);
				Simulation holder = shop.locks().holdElsewhere("coupon::hot")) {
			CompletableFuture<Void> flood = CompletableFuture
				.allOf(shop.get(FLOOD, ONE_KEY).toArray(CompletableFuture[]::new));
			List<Future<?>> callers = new ArrayList<>();
			for (int i = 0; i < WebShop.THREADS; i++) {
				boolean blocking = i % 2 == 0;
				callers.add(workers.submit(() -> waitInFullUntil(flood, shop.locks().operations(), blocking)));
			}
			for (Future<?> caller : callers) {
				caller.get();
			}
			assertThat(shop.refused() > 0).isEqualTo(guard);
		}
		finally {
			workers.shutdownNow();
		}
	}

	private static void waitInFullUntil(Future<?> end, LockOperations locks, boolean blocking) {
		LockSpec spec = LockSpec.of("coupon", "hot");
		while (!end.isDone()) {
			long start = System.nanoTime();
			assertThat(blocking ? locks.tryAcquire(spec) : locks.tryAcquireAsync(spec).join()).map(LockLease::key)
				.isEmpty();
			assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(300));
		}
	}

	@ParameterizedTest
	@ValueSource(strings = { "distributed-lock.max-waiters", "distributed-lock.locks.limited.max-waiters" })
	@Tag("full")
	void limitOfWaitersComesFromTheProperties(String property) {
		try (WebShop shop = new WebShop("--distributed-lock.wait-time=50s", "--" + property + "=2")) {
			Simulation holder = shop.locks().holdElsewhere("limited");
			List<CompletableFuture<Integer>> requests = shop.get(5, (i) -> "/limited");
			soon().until(() -> requests.stream().filter(CompletableFuture::isDone).count() == 3);
			holder.close();
			assertThat(requests).extracting(CompletableFuture::join).containsExactlyInAnyOrder(200, 200, 409, 409, 409);
		}
	}

	private static ConditionFactory soon() {
		return Awaitility.await().pollInterval(Duration.ofMillis(20)).atMost(Duration.ofSeconds(40));
	}

}

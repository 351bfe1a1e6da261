package io.distributedlock.callers;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.interceptor.LockAdvisor;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.redlock.NodeSettings;
import io.distributedlock.redis.redlock.RedlockLockStore;
import io.distributedlock.redis.redlock.RedlockSettings;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link StuckHolders}, with a holder on one of two instances.
 */
@Tag("full")
@Timeout(120)
class StuckHoldersIntegrationTests {

	private static final Duration TTL = Duration.ofSeconds(3);

	private static final Duration LONG = Duration.ofMinutes(2);

	private static LockSpec lock(String name) {
		return LockSpec.of(name, 42).withTtl(TTL).withWaitTime(Duration.ofMillis(20));
	}

	@Nested
	class Standalone extends Contract {

		Standalone() {
			super(1);
		}

		@Override
		LockStore store(List<RedisServerProcess> nodes) {
			return new RedisLockStore(new LettuceConnectionFactory(nodes.get(0).host(), nodes.get(0).port()), "lock:",
					Duration.ofMinutes(1));
		}

	}

	@Nested
	class Redlock extends Contract {

		Redlock() {
			super(3);
		}

		@Override
		LockStore store(List<RedisServerProcess> nodes) {
			return new RedlockLockStore(nodes.stream().map((node) -> NodeSettings.of(node.uri())).toList(),
					new RedlockSettings("lock:", null, Duration.ofSeconds(1), Duration.ofMinutes(5), true,
							Duration.ofMinutes(1), Duration.ofMillis(500)));
		}

	}

	abstract static class Contract {

		private final OwnLog log = new OwnLog();

		private final CountDownLatch supplier = new CountDownLatch(1);

		private final List<RedisServerProcess> servers;

		private final LockTemplate here;

		private final LockTemplate there;

		Contract(int nodes) {
			this.servers = Stream.generate(RedisServerProcess::start).limit(nodes).toList();
			this.here = new LockTemplate(store(this.servers), LockSettings.defaults());
			this.there = new LockTemplate(store(this.servers), LockSettings.defaults());
		}

		abstract LockStore store(List<RedisServerProcess> nodes);

		@BeforeEach
		void start() {
			for (LockTemplate locks : List.of(this.here, this.there)) {
				locks.start();
				await().atMost(LONG).ignoreExceptions().until(() -> locks.probe().toCompletableFuture().get() == null);
			}
		}

		@AfterEach
		void stop() {
			this.log.close();
			this.supplier.countDown();
			this.here.stop();
			this.there.stop();
			this.servers.forEach(RedisServerProcess::close);
		}

		@Test
		void eachInstanceWarnsOnceOfAStuckHolderAndItsOwnShowsTheStack() {
			hang(lock("order").forMethod("Orders.reserve(long)"));
			hang(lock("order").withKey(43));
			LockLease slow = this.here.acquire(lock("order").withKey(44));
			hang(lock("catalog").withMode(LockMode.SHARED));
			this.here.acquireAsync(lock("future")).join();
			outlastTheTtl();

			await().untilAsserted(() -> {
				for (String name : List.of("order", "catalog", "future")) {
					waitInVain(this.there, lock(name));
					assertThat(warningsOf(name)).hasSize(1);
				}
			});
			assertThat(warningsOf("order").get(0))
				.containsPattern(
						"\\S+@\\S+/\\d+ in Orders.reserve\\(long\\) on thread 'hung-1' has held it for \\d{4,5} ms")
				.contains("Limit such holds with 'maxHold'", "by force", "thread dump of that instance", "jcmd",
						"may also have died")
				.doesNotContain("\tat ");

			for (int i = 0; i < 3; i++) {
				waitInVain(this.here, lock("order"));
				waitInVain(this.there, lock("order"));
				waitInVain(this.here, lock("future"));
				assertThat(this.here.acquireAsync(lock("catalog"))).failsWithin(LONG);
			}
			assertThat(warningsOf("order")).hasSize(2)
				.last()
				.asString()
				.contains("in Orders.reserve(long) on thread 'hung-1'", ".askSupplier(");
			assertThat(warningsOf("catalog")).hasSize(2).last().asString().contains(".askSupplier(");
			assertThat(warningsOf("future")).hasSize(2).noneMatch((warning) -> warning.contains("thread"));

			// Further keys of a name are summed up, here by the shutdown. The summary
			// shows one that still hangs
			assertThat(this.here.acquireAsync(lock("order").withKey(44))).failsWithin(LONG);
			slow.close();
			waitInVain(this.here, lock("order").withKey(43));
			assertThat(warnings()).noneMatch((warning) -> warning.contains("order::43"));
			this.here.stop();
			assertThat(warnings()).filteredOn((warning) -> warning.contains("within the last minute"))
				.singleElement()
				.asString()
				.contains("order::43", "1 more like this", ".askSupplier(");
		}

		@Test
		void warningOfAHolderWithAMaxHoldSaysWhenItsLockWillEnd() {
			hang(lock("export").withMaxHold(Duration.ofSeconds(200)));
			outlastTheTtl();
			await().untilAsserted(() -> {
				waitInVain(this.there, lock("export"));
				assertThat(warningsOf("export")).hasSize(1);
			});
			waitInVain(this.here, lock("export"));
			assertThat(warningsOf("export")).hasSize(2)
				.allSatisfy((warning) -> assertThat(warning).containsPattern("Its lock will end within 1\\d{5} ms")
					.doesNotContain("Limit such holds"));
		}

		@Test
		void correctProgramsCauseNoWarning() {
			hang(lock("wanted-by-none"));
			hang(lock("optional"));
			hang(lock("patient").withTtl(LONG));
			hang(lock("leader").withReleaseAtStop(true));
			this.here.acquire(lock("detached-leader")).detach();
			this.here.acquire(lock("throttled").withMinHold(LONG)).close();
			this.here.acquire(lock("token")).toLockToken(LONG);
			this.here.throttle(lock("mark"), LONG);
			try (LockLease lease = this.here.acquire(lock("kept"))) {
				lease.keepFor(LONG);
			}
			assertThat(this.here.acquireAsync(lock("extended")).join().extend(LONG)).isTrue();
			LockLease earlier = this.here.acquireAsync(lock("changing")).join();
			outlastTheTtl();
			CompletableFuture<LockLease> next = this.here.acquireAsync(lock("changing").withWaitTime(LONG));
			earlier.close();
			next.join();

			for (LockTemplate locks : List.of(this.here, this.there)) {
				Stream
					.of("changing", "patient", "leader", "detached-leader", "throttled", "token", "mark", "kept",
							"extended")
					.forEach((name) -> waitInVain(locks, lock(name)));
				LockSpec busy = lock("optional");
				assertThat(locks.tryAcquire(busy)).isEmpty();
				assertThat(locks.tryAcquireAsync(busy).join()).isEmpty();
				assertThat(locks.tryAcquireAll(List.of(busy))).isEmpty();
				Stream
					.of(busy.asOptional(), busy.withWaitTime(Duration.ZERO), busy.withReleaseAtStop(true),
							busy.withWaitTime(LONG).withMaxWaiters(0))
					.forEach((spec) -> waitInVain(locks, spec));
			}
			assertThat(warnings()).isEmpty();

			// A caller that does cause a warning gets its reply after all earlier ones
			await().untilAsserted(() -> {
				waitInVain(this.there, lock("optional"));
				assertThat(warnings()).isNotEmpty();
			});
			assertThat(warnings()).singleElement().asString().contains("optional::42");
		}

		@Test
		void annotatedCallWarnsOnlyIfItsCallerGetsAnException() {
			LockAdvisor advisor = new LockAdvisor(() -> this.here);
			advisor.setFailureHandler(() -> (reason, invocation) -> null);
			advisor.setBeanFactory(new DefaultListableBeanFactory());
			ProxyFactory factory = new ProxyFactory(new Orders());
			factory.addAdvisor(advisor);
			Orders orders = (Orders) factory.getProxy();
			hang(lock("order"));
			outlastTheTtl();
			orders.skip();
			orders.leaveToTheHandler();
			orders.fallBack(List.of(42), false);
			assertThat(warnings()).isEmpty();
			assertThatExceptionOfType(LockNotAcquiredException.class)
				.isThrownBy(() -> orders.fallBack(List.of(41, 42), true));
			assertThat(warningsOf("order")).singleElement().asString().contains(".askSupplier(");
		}

		/**
		 * Hold a lock on a virtual thread that hangs.
		 */
		private void hang(LockSpec spec) {
			SimpleAsyncTaskExecutor threads = new SimpleAsyncTaskExecutor("hung-");
			threads.setVirtualThreads(true);
			CompletableFuture<Boolean> held = new CompletableFuture<>();
			threads.submit(() -> this.here.execute(spec.withWaitTime(LONG), (lease) -> {
				held.complete(true);
				return askSupplier();
			}));
			assertThat(held).succeedsWithin(LONG);
		}

		private boolean askSupplier() throws InterruptedException {
			this.supplier.await();
			return true;
		}

		private static void outlastTheTtl() {
			await().pollDelay(TTL.plusMillis(100)).until(() -> true);
		}

		private static void waitInVain(LockTemplate locks, LockSpec spec) {
			assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> locks.acquire(spec));
		}

		private List<String> warnings() {
			return this.log.warnings().stream().filter((warning) -> warning.contains("may be stuck")).toList();
		}

		private List<String> warningsOf(String name) {
			return warnings().stream().filter((warning) -> warning.contains("'" + name + "::42'")).toList();
		}

	}

	static class Orders {

		@DistributedLock(name = "order", key = "'42'", waitTime = "20ms", onContention = OnContention.SKIP)
		void skip() {
		}

		@DistributedLock(name = "order", key = "'42'", waitTime = "20ms")
		void leaveToTheHandler() {
		}

		@DistributedLock(name = "order", key = "#ids", waitTime = "2s", onContention = OnContention.FALLBACK,
				fallback = "busy")
		void fallBack(List<Integer> ids, boolean rethrow) {
		}

		void busy(List<Integer> ids, boolean rethrow, LockNotAcquiredException reason) {
			if (rethrow) {
				throw reason;
			}
		}

	}

}

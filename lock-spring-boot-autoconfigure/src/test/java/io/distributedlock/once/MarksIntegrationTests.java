package io.distributedlock.once;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.actuate.endpoint.LockDescriptors;
import io.distributedlock.actuate.endpoint.LockInspector;
import io.distributedlock.actuate.endpoint.LocksEndpoint;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.interceptor.LockAdvisor;
import io.distributedlock.metrics.HotKeys;
import io.distributedlock.metrics.LockStatistics;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.Mockito.mock;

/**
 * Tests what the marks of {@code onceFor} cost in Redis.
 */
@RedisServerTest
@Tag("full")
@Timeout(120)
class MarksIntegrationTests {

	private static final String MARK = "once.io.distributedlock.once.MarksIntegrationTests-Orders.pay::order::";

	private final RedisServerProcess redis;

	private final LockTemplate locks;

	private final Orders orders;

	MarksIntegrationTests(RedisServerProcess redis) {
		this.redis = redis;
		this.locks = new LockTemplate(new RedisLockStore(new LettuceConnectionFactory(redis.host(), redis.port()),
				"lock:", Duration.ofMinutes(1)), LockSettings.defaults());
		LockAdvisor advisor = new LockAdvisor(() -> this.locks);
		advisor.setBeanFactory(new DefaultListableBeanFactory());
		ProxyFactory factory = new ProxyFactory(new Orders());
		factory.addAdvisor(advisor);
		this.orders = (Orders) factory.getProxy();
	}

	@BeforeEach
	void start() {
		this.redis.flushAll();
		this.locks.start();
	}

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@Test
	void callTakesFiveRoundTripsAndItsMarkIsOneKey() {
		this.orders.pay(List.of(1));
		assertThat(this.redis.cli("KEYS", "*once.*")).isEqualTo(List.of("lock:{" + MARK + "1}"));
		assertThat((Long) this.redis.cli("PTTL", "lock:{" + MARK + "1}")).isBetween(3_000_000L, 3_600_000L);
		AtomicInteger id = new AtomicInteger(1);
		// A slow call may send further scripts, such as a note on its holder
		Awaitility.await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
			this.redis.resetStats();
			this.orders.pay(List.of(id.incrementAndGet()));
			assertThat(this.redis.commandCalls()).containsEntry("evalsha", 5L).containsEntry("pttl", 2L);
		});
	}

	@Test
	void markIsAnOrdinaryLockInBothDirections() {
		this.orders.pay(List.of(1));
		assertThat(this.locks.throttle(LockSpec.of(MARK + 1), Duration.ofHours(1))).isFalse();
		assertThat(this.locks.throttle(LockSpec.of(MARK + 2), Duration.ofHours(1))).isTrue();
		assertThat(this.locks.throttle(LockSpec.of(MARK + 2).asMark(), Duration.ofHours(1))).isFalse();
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> this.orders.pay(List.of(2)));
	}

	@Test
	void marksDoNotCrowdLocksOutOfTheList() {
		this.orders.pay(IntStream.range(0, 150).boxed().toList());
		LocksEndpoint endpoint = new LocksEndpoint(
				new LockInspector(() -> this.locks, new LockStatistics(), new HotKeys()), mock());
		try (LockLease first = this.locks.acquire(LockSpec.of("order", 7));
				LockLease second = this.locks.acquire(LockSpec.of("once.a.day", 7))) {
			LockDescriptors.Page page = (LockDescriptors.Page) endpoint.locks(null, "all", null, 10, null);
			assertThat(page.locks()).extracting(LockDescriptors.Lock::key)
				.containsExactlyInAnyOrder(first.key(), second.key());
			assertThat(page.cursor()).isNull();
		}
		assertThat(((LockDescriptors.Lock) endpoint.locks(MARK + 7, null, null, null, null)).held()).isTrue();
	}

	static class Orders {

		@DistributedLock(name = "order", key = "#ids", onceFor = "1h", waitTime = "1m")
		void pay(List<Integer> ids) {
		}

	}

}

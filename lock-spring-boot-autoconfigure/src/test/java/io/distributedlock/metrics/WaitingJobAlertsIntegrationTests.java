package io.distributedlock.metrics;

import java.nio.file.Path;
import java.time.Duration;
import java.util.function.IntPredicate;

import io.distributedlock.LockStoreException;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.job.JobRegistry;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RespClient;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatNoException;

/**
 * The alerts of a service whose only use of Redis is a job that is not due. Each scrape
 * stands for a minute.
 */
@Tag("full")
@Tag("boot-neutral")
class WaitingJobAlertsIntegrationTests {

	private final MockClock clock = new MockClock();

	private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT,
			new PrometheusRegistry(), this.clock);

	private final AlertRules rules = new AlertRules();

	@AutoClose
	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	@AutoClose
	private final RedisServerProcess redis = RedisServerProcess.start();

	private int minutes;

	@TempDir
	private Path directory;

	@BeforeAll
	static void needsPromtool() {
		AlertRules.assumePromtool();
	}

	@BeforeEach
	void start() {
		TestPropertyValues
			.of("spring.data.redis.host=" + this.redis.host(), "spring.data.redis.port=" + this.redis.port(),
					"distributed-lock.response-timeout=300ms", "spring.lifecycle.timeout-per-shutdown-phase=1ms")
			.applyTo(this.context);
		this.context.register(Application.class, Report.class);
		this.context.refresh();
		awaitRedis();
		LockStatistics statistics = new LockStatistics();
		new JobMeters(this.context.getBean(JobRegistry.class), statistics, this.clock::monotonicTime)
			.bindTo(this.registry);
		new LockMeters(statistics, () -> "redis").bindTo(this.registry);
		new IncidentMeters(statistics, () -> "redis").bindTo(this.registry);
	}

	@Test
	void deadRedisPagesUntilItIsBack() throws Exception {
		this.redis.kill();
		scrapeUntil(8);
		this.redis.restart();
		awaitRedis();
		scrapeUntil(13);
		// The counter may be read before or after the gauges of the same scrape
		expect("LockStoreFails", (minute) -> minute >= 5 && minute <= 7, (minute) -> minute < 4 || minute > 10);
		expectNo("LockStoreRefuses");
		this.rules.verify(this.directory);
	}

	@Test
	void changedPasswordAlertsForAsLongAsItLasts() throws Exception {
		try (RespClient admin = new RespClient(this.redis)) {
			admin.call("CONFIG", "SET", "requirepass", "changed");
			admin.call("CLIENT", "KILL", "TYPE", "normal");
		}
		// All scrapes could otherwise meet the same attempt to reconnect, which may time
		// out
		while (this.minutes < 12) {
			awaitRefusal();
			scrapeUntil(this.minutes + 1);
		}
		expect("LockStoreRefuses", (minute) -> minute >= 2, (minute) -> minute == 0);
		expectNo("LockStoreFails");
		this.rules.verify(this.directory);
	}

	@Test
	void singleSlowScrapesDoNotAlert() throws Exception {
		for (int i = 0; i < 4; i++) {
			scrapeUntil(this.minutes + 1);
			this.redis.pause();
			scrapeUntil(this.minutes + 1);
			this.redis.resume();
			awaitRedis();
		}
		expectNo("LockStoreFails");
		expectNo("LockStoreRefuses");
		this.rules.verify(this.directory);
	}

	private void awaitRedis() {
		Patience.await().untilAsserted(() -> assertThatNoException().isThrownBy(this::readJobs));
	}

	private void awaitRefusal() {
		Patience.await()
			.untilAsserted(() -> assertThatException().isThrownBy(this::readJobs)
				.isExactlyInstanceOf(LockStoreException.class));
	}

	private void readJobs() {
		this.context.getBean(JobRegistry.class).summaries();
	}

	private void scrapeUntil(int end) {
		for (; this.minutes < end; this.minutes++) {
			this.rules.scrape(this.minutes, 0, this.registry);
			this.clock.add(Duration.ofMinutes(1));
		}
	}

	private void expectNo(String alert) {
		expect(alert, (_) -> false, (_) -> true);
	}

	private void expect(String alert, IntPredicate firing, IntPredicate quiet) {
		for (int minute = 0; minute < this.minutes; minute++) {
			if (firing.test(minute) || quiet.test(minute)) {
				this.rules.expect(alert, "", minute, firing.test(minute));
			}
		}
	}

	@EnableScheduling
	@ImportAutoConfiguration({ DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class })
	static class Application {

	}

	static class Report {

		@Scheduled(cron = "0 0 3 29 2 *")
		@ScheduledLock(name = "report")
		void send() {
		}

	}

}

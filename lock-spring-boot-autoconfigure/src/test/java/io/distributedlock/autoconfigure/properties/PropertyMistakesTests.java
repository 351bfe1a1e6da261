package io.distributedlock.autoconfigure.properties;

import java.util.Map;

import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.mock.env.MockEnvironment;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link PropertyMistakes} and {@link PropertyNames}.
 */
@ExtendWith(OutputCaptureExtension.class)
class PropertyMistakesTests {

	private final MockEnvironment environment = new MockEnvironment();

	@ParameterizedTest
	@CsvSource(textBlock = """
			distributed-lock.redlock.addresses, distributed-lock.redlock.nodes
			distributed-lock.redlock.addresses[1], distributed-lock.redlock.nodes[1]
			distributed-lock.nodes, distributed-lock.redlock.nodes
			distributed-lock.min-replicas, distributed-lock.redis.min-replicas
			distributed-lock.commit-guard, distributed-lock.transaction.commit-guard
			distributed-lock.wait-tme, distributed-lock.wait-time
			distributed-lock.wait, distributed-lock.wait-time
			distributed-lock.locks.stock.wait, distributed-lock.locks.stock.wait-time
			distributed-lock.lease-time, distributed-lock.ttl
			distributed-lock.locks.stock.lockAtMostFor, distributed-lock.locks.stock.ttl
			DISTRIBUTEDLOCK_EXPIRE_AFTER, DISTRIBUTEDLOCK_TTL
			distributed-lock.acquire-timeout, distributed-lock.wait-time
			distributed-lock.max-wait, distributed-lock.wait-time
			distributed-lock.lease-timeout, distributed-lock.ttl
			distributed-lock.respons-timeout, distributed-lock.response-timeout
			distributed-lock.max-hld, distributed-lock.max-hold
			distributed-lock.fair, distributed-lock.locks.<name>.fair
			distributed-lock.min-replica, distributed-lock.redis.min-replicas
			distributed-lock.prefix, distributed-lock.key-prefix
			distributed-lock.redis.host, spring.data.redis.host
			distributed-lock.locks.stock.tll, distributed-lock.locks.stock.ttl
			distributed-lock.lock.stock.ttl, distributed-lock.locks.stock.ttl
			distributed-lock.locks.Reports.monthly.ttl, distributed-lock.locks[Reports.monthly].ttl
			distributed-lock.order.ttl, distributed-lock.locks.order.ttl
			distributed-lock.db.ttl, distributed-lock.locks.db.ttl
			distributed-lock.daily-report.lease-time, distributed-lock.locks.daily-report.ttl
			distributed-lock.order.wait-tme, distributed-lock.locks.order.wait-time
			distributed-lock.order.enabled, distributed-lock.locks.order.enabled
			distributed-lock.Reports.monthly.ttl, distributed-lock.locks[Reports.monthly].ttl
			DISTRIBUTED_LOCK_ORDER_WAIT_TIME, DISTRIBUTEDLOCK_LOCKS_ORDER_WAITTIME
			DISTRIBUTED_LOCK_WAIT_TIM, DISTRIBUTEDLOCK_WAITTIME
			distributed-lock.defaults.ttl, distributed-lock.ttl
			distributed-lock.redis.ttl, distributed-lock.ttl
			distributed-locks.ttl, distributed-lock.ttl
			distributed.lock.ttl, distributed-lock.ttl
			distibuted-lock.ttl, distributed-lock.ttl
			spring.distributed-lock.ttl, distributed-lock.ttl
			DISTRIBUTED_LOCK_LOCKS_STOCK_TTL, DISTRIBUTEDLOCK_LOCKS_STOCK_TTL
			DISTRIBUTED_LOCK_LOCKS_DAILY_REPORT_WAIT_TIME, DISTRIBUTEDLOCK_LOCKS_DAILYREPORT_WAITTIME
			DISTRIBUTEDLOCK_REDIS_MIN_REPLICAS, DISTRIBUTEDLOCK_REDIS_MINREPLICAS
			""")
	@Tag("full")
	void namesTheNearestPropertyButNotTheValue(String written, String meant, CapturedOutput output) {
		set(written, "secret");
		PropertyMistakes.report(this.environment);
		assertThat(output)
			.containsOnlyOnce("Unknown property '%s' has no effect. Did you mean '%s'?".formatted(written, meant))
			.doesNotContain("secret");
	}

	@ParameterizedTest
	@ValueSource(strings = { "distributed-lock.waitTime", "distributedLock.wait_time",
			"distributed-lock.locks.dailyReport.ttl", "distributed-lock.locks[Reports.monthly].ttl",
			"distributed-lock.redlock.nodes[0].password", "DISTRIBUTED_LOCK_WAIT_TIME",
			"DISTRIBUTED_LOCK_REDIS_MIN_REPLICAS", "DISTRIBUTEDLOCK_LOCKS_STOCK_TTL",
			"DISTRIBUTEDLOCK_REDLOCK_NODES_0_URI", "DISTRIBUTED_LOCK_REDLOCK_NODES" })
	void isSilentAboutEverySpellingThatHasAnEffect(String written, CapturedOutput output) {
		set(written, "700");
		PropertyMistakes.report(this.environment);
		assertThat(Binder.get(this.environment).bind("distributed-lock", DistributedLockProperties.class).isBound())
			.isTrue();
		assertThat(output).doesNotContain("Unknown property");
	}

	@ParameterizedTest
	@CsvSource(
			textBlock = """
					distributed-lock.timeout, distributed-lock.wait-time, distributed-lock.ttl
					distributed-lock.lockTimeout, distributed-lock.wait-time, distributed-lock.ttl
					distributed-lock.default-timeout, distributed-lock.wait-time, distributed-lock.ttl
					distributed-lock.locks.stock.timeout, distributed-lock.locks.stock.wait-time, distributed-lock.locks.stock.ttl
					distributed-lock.stock.timeout, distributed-lock.locks.stock.wait-time, distributed-lock.locks.stock.ttl
					DISTRIBUTED_LOCK_TIMEOUT, DISTRIBUTEDLOCK_WAITTIME, DISTRIBUTEDLOCK_TTL
					""")
	void explainsBothMeaningsOfATimeout(String written, String waitTime, String ttl, CapturedOutput output) {
		set(written, "10s");
		PropertyMistakes.report(this.environment);
		assertThat(output).contains("'" + waitTime + "' (how long a caller waits", "'" + ttl + "' (how long a lock");
	}

	@ParameterizedTest
	@ValueSource(strings = { "max-time", "max-age", "period", "redis.timeout" })
	void neverGuessesMaxHold(String written, CapturedOutput output) {
		set("distributed-lock." + written, "10s");
		PropertyMistakes.report(this.environment);
		assertThat(output).contains("Unknown property").doesNotContain("max-hold");
	}

	@ParameterizedTest
	@CsvSource(textBlock = """
			distributed-lock.fenced, fenced
			distributed-lock.locks.stock.fenced, fenced
			distributed-lock.stock.reentrant, reentrant
			distributed-lock.defaults.mode, mode
			distributed-lock.locks.stock.key, key
			distributed-lock.locks.stock.fallback, fallback
			distributed-lock.locks.report.retry-calling-task, retryCallingTask
			DISTRIBUTED_LOCK_LOCKS_STOCK_FENCED, fenced
			""")
	void namesAnAttributeThatNoPropertySets(String written, String attribute, CapturedOutput output) {
		set(written, "true");
		PropertyMistakes.report(this.environment);
		assertThat(output).containsOnlyOnce("No property sets the attribute '%s'".formatted(attribute))
			.doesNotContain("Did you mean");
	}

	@ParameterizedTest
	@ValueSource(strings = { "fencing", "retries", "ssl", "namespace", "redis.mode", "locks.stock.priority" })
	void suggestsNothingIfNoPropertyIsSimilar(String written, CapturedOutput output) {
		set("distributed-lock." + written, "true");
		PropertyMistakes.report(this.environment);
		assertThat(output).containsOnlyOnce("has no effect. Remove it");
	}

	@ParameterizedTest
	@ValueSource(strings = { "\"shop:\"", "'shop:'", "\u201cshop:\u201d" })
	void warnsOfQuotesInTheKeyPrefix(String prefix, CapturedOutput output) {
		set("distributed-lock.key-prefix", "shop:");
		PropertyMistakes.report(this.environment);
		assertThat(output).doesNotContain("quotes");
		MockEnvironment quoted = new MockEnvironment().withProperty("distributed-lock.keyPrefix", prefix);
		PropertyMistakes.report(quoted);
		assertThat(output).containsOnlyOnce("are part of the prefix");
	}

	@Test
	void isSilentAboutReplacedValuesAndPropertiesOfOthers(CapturedOutput output) {
		set("distributed-lock.redlock.nodes[4].uri", "redis://127.0.0.1:1");
		set("DISTRIBUTEDLOCK_REDLOCK_NODES", "redis://127.0.0.1:2");
		set("distributed-cache.ttl", "1s");
		PropertyMistakes.report(this.environment);
		assertThat(output).doesNotContain("Unknown property");
	}

	@Test
	void warnsEvenIfTheMistakePreventsStartup(CapturedOutput output) {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.stor=memory")
			.run((context) -> assertThat(context).hasFailed());
		assertThat(output).containsOnlyOnce("Did you mean 'distributed-lock.store'?");
	}

	@Test
	void warnsOfADurationWithoutAUnit(CapturedOutput output) {
		set("distributed-lock.ttl", "5000");
		set("distributed-lock.wait-time", "0");
		set("distributed-lock.max-hold", "1m30s");
		PropertyMistakes.report(this.environment);
		assertThat(output).containsOnlyOnce("has no unit").contains("The property 'distributed-lock.ttl'");
	}

	private void set(String name, String value) {
		this.environment.getPropertySources()
			.addFirst(name.contains(".") ? new MapPropertySource(name, Map.of(name, value))
					: new SystemEnvironmentPropertySource("systemEnvironment", Map.of(name, value)));
	}

}

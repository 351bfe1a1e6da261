package io.distributedlock.interceptor;

import java.time.Duration;
import java.util.Map;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.properties.DistributedLockProperties;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests which durations without a unit prevent the startup, in attributes and properties.
 */
class DurationsWithoutUnitTests extends AbstractDefinitionsTests {

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	@ParameterizedTest
	@ValueSource(strings = { "1", "30", "99", "120", "300", "600", "3600", "86400" })
	void numberThatLooksLikeSecondsIsRefused(String number) {
		waitFor(number);
		assertThatDefinitionIsRefused(Waiting.class).withMessageContainingAll("Its waitTime", "has no unit",
				"Write %1$ss for seconds, or %1$sms for milliseconds.".formatted(number));
	}

	@ParameterizedTest
	@ValueSource(classes = { Once.class, Ttl.class, MaxHold.class, MinHold.class, RetryFor.class })
	void eachDurationNeedsItsUnit(Class<?> type) {
		assertThatDefinitionIsRefused(type).withMessageContaining("'600' has no unit");
	}

	@ParameterizedTest
	@ValueSource(ints = { 100, 250, 750, 1500, 5000, 30000, 60000 })
	void otherNumberMeansMillisecondsAndCausesAWarning(int number) {
		waitFor(String.valueOf(number));
		assertThat(spec(Waiting.class).waitTime()).hasMillis(number);
		assertThat(this.log.warnings()).singleElement().asString().contains("has no unit");
	}

	@ParameterizedTest
	@CsvSource({ "600s, PT10M", "600ms, PT0.6S", "0, PT0S" })
	void eachRemedyWorksInAnAttributeAndInAProperty(String text, Duration meant) {
		waitFor(text);
		assertThat(spec(Waiting.class).waitTime()).isEqualTo(meant);
		this.runner.withPropertyValues("distributed-lock.wait-time=" + text)
			.run((context) -> assertThat(context.getBean(DistributedLockProperties.class).waitTime()).isEqualTo(meant));
		assertThat(this.log.warnings()).noneMatch((warning) -> warning.contains("has no unit"));
	}

	@Test
	void numberThatIsTooLongIsNoDuration() {
		waitFor("6".repeat(30));
		assertThatDefinitionIsRefused(Waiting.class).withMessageContaining("is not a duration");
	}

	@Test
	void attributePreventsTheStartup() {
		this.runner.withBean(Once.class)
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.isInstanceOf(InvalidLockDefinitionException.class)
				.hasMessageContaining("Its onceFor '600' has no unit"));
	}

	@Test
	void lenientValidationRunsTheMethodWithAWarning() {
		this.runner.withBean(Once.class)
			.withPropertyValues("distributed-lock.validation=warn")
			.run((context) -> assertThat(context.getBean(Once.class).run()).isEqualTo("placed"));
		assertThat(this.log.warnings()).filteredOn((warning) -> warning.contains("'600' has no unit")).hasSize(1);
	}

	@ParameterizedTest
	@ValueSource(strings = { "distributed-lock.ttl", "distributed-lock.locks.cart.once-for" })
	void propertyPreventsTheStartup(String name) {
		this.runner.withPropertyValues(name + "=${seconds}", "seconds=3600")
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.isInstanceOf(InvalidConfigurationPropertyValueException.class)
				.hasMessageContainingAll(name, "Write 3600s for seconds, or 3600ms for milliseconds."));
	}

	private void waitFor(String text) {
		this.properties = Map.of("wait", text);
	}

	static class Waiting {

		@DistributedLock(name = "cart", waitTime = "${wait}")
		void run() {
		}

	}

	static class Once {

		@DistributedLock(name = "cart", key = "'7'", onceFor = "600")
		String run() {
			return "placed";
		}

	}

	static class Ttl {

		@DistributedLock(name = "cart", ttl = "600")
		void run() {
		}

	}

	static class MaxHold {

		@DistributedLock(name = "cart", maxHold = "600")
		void run() {
		}

	}

	static class MinHold {

		@DistributedLock(name = "cart", minHold = "600")
		void run() {
		}

	}

	static class RetryFor {

		@Scheduled(cron = "@daily")
		@ScheduledLock(name = "report", retryFor = "600")
		void run() {
		}

	}

}

package io.distributedlock.interceptor;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.ScheduledLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * What the checks of the start say about jobs.
 */
@ExtendWith(OutputCaptureExtension.class)
class JobDefinitionsTests {

	@ParameterizedTest
	@ValueSource(classes = { Unscheduled.class, WrongTtl.class, WrongKey.class, Private.class })
	void mistakeNamesTheAnnotationThatIsThere(Class<?> type, CapturedOutput output) {
		assertThatExceptionOfType(InvalidLockDefinitionException.class).isThrownBy(() -> StartWarnings.of(output, type))
			.withMessageStartingWith("Invalid @ScheduledLock on " + type.getName())
			.withMessageNotContaining("@DistributedLock");
	}

	@Test
	void warnsOfJobsWithoutScheduling(CapturedOutput output) {
		assertThat(StartWarnings.of(output, Report.class)).containsOnlyOnce("Scheduling is not enabled")
			.contains(Report.class.getName() + ".send()", "@EnableScheduling");
		assertThat(StartWarnings.of(output, Billing.class, Loop.class)).contains(Loop.class.getName() + ".billAll()");
	}

	@Test
	void isSilentWithSchedulingOrWithoutScheduledJobs(CapturedOutput output) {
		assertThat(StartWarnings.of(output, Report.class, ScheduledAnnotationBeanPostProcessor.class)).isEmpty();
		assertThat(StartWarnings.of(output, Billing.class)).isEmpty();
		assertThat(StartWarnings.of(output, Orders.class, Loop.class)).isEmpty();
	}

	static class Unscheduled {

		@ScheduledLock(name = "report")
		void send() {
		}

	}

	static class WrongTtl {

		@Scheduled(fixedRate = 1000)
		@ScheduledLock(name = "report", ttl = "soon")
		void send() {
		}

	}

	static class WrongKey {

		@ScheduledLock(name = "billing", key = "#tenant +")
		void bill(String tenant) {
		}

	}

	static class Private {

		@Scheduled(fixedRate = 1000)
		@ScheduledLock(name = "report")
		private void send() {
		}

	}

	static class Report {

		@Scheduled(fixedRate = 1000)
		@ScheduledLock(name = "report")
		void send() {
		}

	}

	static class Billing {

		@ScheduledLock(name = "billing", key = "#tenant")
		void bill(String tenant) {
		}

	}

	static class Loop {

		@Scheduled(fixedRate = 1000)
		void billAll() {
		}

	}

	static class Orders {

		@DistributedLock(name = "orders")
		void pay() {
		}

	}

}

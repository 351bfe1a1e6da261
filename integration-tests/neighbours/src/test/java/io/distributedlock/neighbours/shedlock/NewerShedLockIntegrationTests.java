package io.distributedlock.neighbours.shedlock;

import java.util.Optional;

import io.distributedlock.LockLease;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.ShedLockAutoConfiguration;
import io.distributedlock.shedlock.DistributedLockProvider;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.LockProviderToUse;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Fallback;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for ShedLock after 7.2.0, which lets Spring choose among its providers.
 */
@Tag("full")
@ExtendWith(OutputCaptureExtension.class)
class NewerShedLockIntegrationTests {

	private static final LockProvider OTHER = (lock) -> Optional.of(() -> {
	});

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(
				AutoConfigurations.of(DistributedLockAutoConfiguration.class, ShedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory")
		.withUserConfiguration(Job.class);

	@Test
	void jobsUseTheProviderOfTheCompanyAndThatOfTheStarterStays() {
		this.runner.withConfiguration(AutoConfigurations.of(Company.class)).run((context) -> {
			assertThat(context.getBean(Job.class).hasLockOfStarter()).isFalse();
			assertThat(context).hasSingleBean(DistributedLockProvider.class);
		});
	}

	@Test
	void onlyAJobThatNamesASpareProviderUsesIt() {
		this.runner.withUserConfiguration(Spare.class).run((context) -> {
			assertThat(context.getBean(Job.class).hasLockOfStarter()).isTrue();
			assertThat(context.getBean(Spare.class).hasLockOfStarter()).isFalse();
		});
	}

	@Test
	void jobsUseTheProviderOfTheStarterInsteadOfAFallbackWithAWarning(CapturedOutput output) {
		this.runner.withConfiguration(AutoConfigurations.of(CompanyFallback.class))
			.run((context) -> assertThat(context.getBean(Job.class).hasLockOfStarter()).isTrue());
		assertThat(output).containsOnlyOnce("Bean 'companyProvider' is a fallback");
	}

	@AutoConfiguration
	static class Company {

		@Bean
		LockProvider companyProvider() {
			return OTHER;
		}

	}

	@AutoConfiguration
	static class CompanyFallback {

		@Bean
		@Fallback
		LockProvider companyProvider() {
			return OTHER;
		}

	}

	static class Spare {

		@Bean(defaultCandidate = false)
		static LockProvider sharedTable() {
			return OTHER;
		}

		@SchedulerLock(name = "export")
		@LockProviderToUse("sharedTable")
		Boolean hasLockOfStarter() {
			return LockLease.current().isPresent();
		}

	}

	@EnableSchedulerLock(defaultLockAtMostFor = "10m")
	static class Job {

		@SchedulerLock(name = "job")
		Boolean hasLockOfStarter() {
			return LockLease.current().isPresent();
		}

	}

}

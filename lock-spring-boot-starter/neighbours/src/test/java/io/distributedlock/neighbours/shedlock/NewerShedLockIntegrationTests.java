package io.distributedlock.neighbours.shedlock;

import java.util.Optional;

import io.distributedlock.LockLease;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.ShedLockAutoConfiguration;
import io.distributedlock.shedlock.DistributedLockProvider;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the first version of ShedLock that lets Spring choose among its providers.
 */
@Tag("full")
class NewerShedLockIntegrationTests {

	@Test
	void jobsUseTheProviderOfTheCompanyAndThatOfTheStarterStays() {
		new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class,
					ShedLockAutoConfiguration.class, Company.class))
			.withPropertyValues("distributed-lock.store=memory")
			.withBean(Job.class)
			.run((context) -> {
				assertThat(context.getBean(Job.class).hasLockOfStarter()).isFalse();
				assertThat(context).hasSingleBean(DistributedLockProvider.class);
			});
	}

	@AutoConfiguration
	@EnableSchedulerLock(defaultLockAtMostFor = "10m")
	static class Company {

		@Bean
		LockProvider companyProvider() {
			return (lock) -> Optional.of(() -> {
			});
		}

	}

	static class Job {

		@SchedulerLock(name = "job")
		Boolean hasLockOfStarter() {
			return LockLease.current().isPresent();
		}

	}

}

package io.distributedlock.autoconfigure;

import io.distributedlock.LockOperations;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.interceptor.JobPostProcessor;
import io.distributedlock.job.JobRegistry;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;

/**
 * Scheduled jobs. Like the advisor, these beans are created early, and get other beans
 * only when they need them.
 */
@Configuration(proxyBeanMethods = false)
@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
class LockJobsConfiguration {

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static JobRegistry distributedLockJobs(ObjectProvider<LockOperations> operations,
			ObjectProvider<LockSettings> settings, ObjectProvider<DistributedLockProperties> properties) {
		return new JobRegistry(operations::getObject,
				() -> settings.getIfUnique(LockSettings::defaults).responseTimeout(),
				() -> properties.getIfUnique(DistributedLockProperties::new).getJobGracePeriod(), System::nanoTime);
	}

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static JobPostProcessor distributedLockJobPostProcessor(JobRegistry jobs) {
		return new JobPostProcessor(jobs);
	}

	/**
	 * Without an order, it follows the configurers of the application, which may set the
	 * scheduler.
	 */
	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static SchedulingConfigurer distributedLockSchedulingConfigurer(JobRegistry jobs,
			ObjectProvider<TaskScheduler> schedulers) {
		return (registrar) -> jobs.observe(registrar, schedulers::getIfUnique);
	}

	/**
	 * Spring schedules the tasks at the same event. Its listener is a post-processor, so
	 * it was added before this one.
	 */
	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static SchedulingListener distributedLockSchedulingListener(JobRegistry jobs) {
		return new SchedulingListener(jobs);
	}

	/**
	 * A lambda has no event type, so Spring would offer it every event of the
	 * application.
	 */
	static class SchedulingListener implements ApplicationListener<ContextRefreshedEvent> {

		private final JobRegistry jobs;

		SchedulingListener(JobRegistry jobs) {
			this.jobs = jobs;
		}

		@Override
		public void onApplicationEvent(ContextRefreshedEvent event) {
			this.jobs.tasksScheduled();
		}

	}

}

package io.distributedlock.interceptor;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.OnContention;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.job.DueTime;
import io.distributedlock.test.TestLocksAutoConfiguration;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.autoproxy.BeanNameAutoProxyCreator;
import org.springframework.aop.framework.autoproxy.DefaultAdvisorAutoProxyCreator;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.core.task.TaskExecutor;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.config.TriggerTask;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a bean with two proxies. Its executor finishes each task before the caller
 * continues, so a lock on the thread of the caller would always be in the way.
 */
@Timeout(60)
@Tag("internals")
class SecondProxyTests {

	private AnnotationConfigApplicationContext context;

	private Reports reports;

	static List<Class<?>> secondProxies() {
		return List.of(AllAdvisors.class, ByName.class, Alias.class);
	}

	private void start(Class<?> secondProxy) {
		this.context = new AnnotationConfigApplicationContext(Application.class, secondProxy,
				TestLocksAutoConfiguration.class, DistributedLockAutoConfiguration.class);
		this.reports = this.context.getBean(Reports.class);
		assertThat(AopProxyUtils.getSingletonTarget(this.reports)).isInstanceOf(Advised.class);
	}

	@AfterEach
	void stop() {
		this.context.close();
	}

	@ParameterizedTest
	@MethodSource("secondProxies")
	void asyncCallWithOnceForRunsOnce(Class<?> secondProxy) {
		start(secondProxy);
		this.reports.send(1);
		this.reports.send(1);
		assertThat(this.reports.runs()).containsExactly("mail::1");
	}

	@ParameterizedTest
	@MethodSource("secondProxies")
	void asyncFutureRunsUnderItsLock(Class<?> secondProxy) {
		start(secondProxy);
		assertThat(this.reports.export(1).join()).isEqualTo("export::1");
	}

	@ParameterizedTest
	@MethodSource("secondProxies")
	void asyncJobRunsOnceForItsDueTime(Class<?> secondProxy) {
		start(secondProxy);
		Instant due = Instant.now().truncatedTo(ChronoUnit.SECONDS);
		ScheduledTaskRegistrar registrar = this.context.getBean(Application.class).registrar;
		// The second task stands for another instance
		for (int i = 0; i < 2; i++) {
			CompletableFuture<Boolean> ended = new CompletableFuture<>();
			registrar.scheduleTriggerTask(new TriggerTask(
					new ScheduledMethodRunnable(this.reports, ReflectionUtils.findMethod(Reports.class, "job")),
					(trigger) -> {
						if (trigger.lastCompletion() == null) {
							return due;
						}
						ended.complete(true);
						return null;
					}));
			ended.join();
		}
		assertThat(this.reports.runs()).containsExactly(Optional.of(due));
	}

	@ParameterizedTest
	@MethodSource("secondProxies")
	void blockingMethodKeepsItsOuterLock(Class<?> secondProxy) {
		start(secondProxy);
		Advised outer = (Advised) this.reports;
		outer.addAdvice((MethodInterceptor) (call) -> LockLease.current().isPresent());
		boolean outerLocks = Stream.of(outer.getAdvisors()).anyMatch(LockAdvisor.class::isInstance);
		assertThat(this.reports.blocking()).isEqualTo(outerLocks);
	}

	@ParameterizedTest
	@MethodSource("secondProxies")
	void innerProxyDoesNotGrowWithEachProxyAroundIt(Class<?> secondProxy) {
		start(secondProxy);
		Advised inner = (Advised) AopProxyUtils.getSingletonTarget(this.reports);
		int advisors = inner.getAdvisorCount();
		this.context.getAutowireCapableBeanFactory().initializeBean(inner, "another");
		assertThat(inner.getAdvisorCount()).isEqualTo(advisors);
	}

	@EnableAsync
	@EnableScheduling
	static class Application implements SchedulingConfigurer {

		ScheduledTaskRegistrar registrar;

		@Override
		public void configureTasks(ScheduledTaskRegistrar registrar) {
			this.registrar = registrar;
		}

		@Bean
		Reports reports() {
			return new Reports();
		}

		@Bean
		TaskExecutor taskExecutor() {
			return (task) -> CompletableFuture.runAsync(task, new SimpleAsyncTaskExecutor()).join();
		}

	}

	static class AllAdvisors {

		@Bean
		static DefaultAdvisorAutoProxyCreator secondCreator() {
			DefaultAdvisorAutoProxyCreator creator = new DefaultAdvisorAutoProxyCreator();
			creator.setProxyTargetClass(true);
			return creator;
		}

	}

	static class ByName {

		@Bean
		static BeanNameAutoProxyCreator secondCreator() {
			BeanNameAutoProxyCreator creator = new BeanNameAutoProxyCreator();
			creator.setProxyTargetClass(true);
			creator.setBeanNames("reports");
			return creator;
		}

	}

	static class Alias {

		@Bean
		@Primary
		Reports sameReports(@Qualifier("reports") Reports reports) {
			return reports;
		}

	}

	static class Reports {

		private final List<Object> runs = new CopyOnWriteArrayList<>();

		@Async
		@Scheduled(cron = "-")
		@ScheduledLock(name = "report")
		void job() {
			this.runs.add(DueTime.current());
		}

		@Async
		@DistributedLock(name = "mail", key = "#id", onceFor = "1m", waitTime = "0", onContention = OnContention.SKIP)
		void send(int id) {
			this.runs.add(LockLease.current().orElseThrow().key());
		}

		@Async
		@DistributedLock(name = "export", key = "#id", waitTime = "0", maxHold = "1m")
		CompletableFuture<String> export(int id) {
			return CompletableFuture.completedFuture(LockLease.current().orElseThrow().key());
		}

		@DistributedLock(name = "blocking")
		boolean blocking() {
			throw new IllegalStateException("The advice of the test replaces this method");
		}

		List<Object> runs() {
			return this.runs;
		}

	}

}

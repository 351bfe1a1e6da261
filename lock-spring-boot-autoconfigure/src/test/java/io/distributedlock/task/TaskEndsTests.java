package io.distributedlock.task;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.EmptyTransactions;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.Filter;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.aop.support.AopUtils;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.boot.web.servlet.ServletContextInitializerBeans;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.messaging.handler.annotation.MessageMapping;
import org.springframework.mock.web.MockFilterChain;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.context.support.HttpRequestHandlerServlet;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that a lease that a task of Spring has not released guards that task, and no
 * later one.
 */
@Tag("internals")
class TaskEndsTests {

	private static final List<String> GUARDED_ONCE_EACH = List.of("commits", "lost", "commits", "lost");

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory")
		.withBean(Throttle.class);

	@Test
	void webRequestWithAFilterOfTheHighestPrecedence() {
		new WebApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory")
			.withBean(Throttle.class)
			.withUserConfiguration(FirstFilter.class)
			.run((context) -> {
				Throttle throttle = context.getBean(Throttle.class);
				for (DispatcherType type : List.of(DispatcherType.ASYNC, DispatcherType.REQUEST)) {
					MockHttpServletRequest request = new MockHttpServletRequest();
					request.setDispatcherType(type);
					Filter[] filters = new ServletContextInitializerBeans(context).stream()
						.map((registration) -> ((FilterRegistrationBean<?>) registration).getFilter())
						.toArray(Filter[]::new);
					new MockFilterChain(new HttpRequestHandlerServlet(), filters).doFilter(request,
							new MockHttpServletResponse());
				}
				assertThat(throttle.checks).isEqualTo(GUARDED_ONCE_EACH);
				throttle.locks.ensureNoneLost();
			});
	}

	@Test
	void scheduledMethod() {
		this.contextRunner.withUserConfiguration(Schedule.class).run((context) -> {
			Throttle throttle = context.getBean(Throttle.class);
			Awaitility.await().until(() -> throttle.checks.size() >= 4);
			assertThat(List.copyOf(throttle.checks).subList(0, 4)).isEqualTo(GUARDED_ONCE_EACH);
			assertThat(AopUtils.isAopProxy(context.getBean(Schedule.class))).isFalse();
		});
	}

	@Test
	void asynchronousMethod() {
		this.contextRunner.withUserConfiguration(OneThread.class).withBean(Worker.class).run((context) -> {
			Throttle throttle = context.getBean(Throttle.class);
			context.getBean(Worker.class).async(throttle).join();
			context.getBean(Worker.class).async(throttle).join();
			assertThat(throttle.checks).isEqualTo(GUARDED_ONCE_EACH);
		});
	}

	@Test
	void listenerWithAProxy() {
		this.contextRunner.withBean(Worker.class).withBean(PlainListener.class).run((context) -> {
			Throttle throttle = context.getBean(Throttle.class);
			Worker worker = context.getBean(Worker.class);
			worker.listen(throttle);
			worker.listen(throttle);
			assertThat(throttle.checks).isEqualTo(GUARDED_ONCE_EACH);
			worker.other(throttle);
			assertThatExceptionOfType(LockLostException.class).isThrownBy(throttle.locks::ensureNoneLost);
			assertThat(AopUtils.isAopProxy(context.getBean(PlainListener.class))).isFalse();
		});
	}

	@Test
	void observedListener() {
		this.contextRunner.run((context) -> {
			Throttle throttle = context.getBean(Throttle.class);
			ObservationRegistry registry = ObservationRegistry.create();
			context.getBeansOfType(ObservationHandler.class)
				.values()
				.forEach(registry.observationConfig()::observationHandler);
			for (int i = 0; i < 2; i++) {
				Observation
					.createNotStarted("message", () -> new ReceiverContext<String>((carrier, key) -> null), registry)
					.observe(throttle);
			}
			assertThat(throttle.checks).isEqualTo(GUARDED_ONCE_EACH);
			Observation.createNotStarted("step", registry).observe(throttle);
			assertThatExceptionOfType(LockLostException.class).isThrownBy(throttle.locks::ensureNoneLost);
		});
	}

	@Test
	void transactionAroundAListenerStaysGuarded() {
		this.contextRunner.withBean(Worker.class).withBean(EmptyTransactions.class).run((context) -> {
			Throttle throttle = context.getBean(Throttle.class);
			TransactionTemplate transaction = new TransactionTemplate(context.getBean(EmptyTransactions.class));
			assertThatExceptionOfType(LockLostException.class).isThrownBy(
					() -> transaction.executeWithoutResult((status) -> context.getBean(Worker.class).listen(throttle)));
			throttle.locks.ensureNoneLost();
		});
	}

	/**
	 * Checks its thread, loses a lease that it never releases, and checks again.
	 */
	static class Throttle implements Runnable {

		private final LockTemplate locks;

		private final List<String> checks = new CopyOnWriteArrayList<>();

		Throttle(LockTemplate locks) {
			this.locks = locks;
		}

		@Override
		public void run() {
			check();
			LockLease lease = this.locks.acquire(LockSpec.of("sms").withRenew(false));
			this.locks.forceRelease("sms").toCompletableFuture().join();
			Awaitility.await().pollInSameThread().pollInterval(Duration.ofMillis(1)).until(() -> !lease.isHeld());
			check();
		}

		private void check() {
			try {
				this.locks.ensureNoneLost();
				this.checks.add("commits");
			}
			catch (LockLostException ex) {
				this.checks.add("lost");
			}
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableScheduling
	static class Schedule {

		private final Throttle throttle;

		Schedule(Throttle throttle) {
			this.throttle = throttle;
		}

		@Scheduled(fixedDelay = 10)
		void run() {
			if (this.throttle.checks.size() < 4) {
				this.throttle.run();
			}
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableAsync(proxyTargetClass = true)
	static class OneThread {

		@Bean
		ExecutorService taskExecutor() {
			return Executors.newSingleThreadExecutor();
		}

	}

	static class Worker {

		@Async
		CompletableFuture<Void> async(Runnable task) {
			task.run();
			return CompletableFuture.completedFuture(null);
		}

		@QueueListener
		void listen(Runnable task) {
			task.run();
		}

		@DistributedLock(name = "other")
		void other(Runnable task) {
			task.run();
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class FirstFilter {

		@Bean
		FilterRegistrationBean<Filter> first(Throttle throttle) {
			FilterRegistrationBean<Filter> registration = new FilterRegistrationBean<>(
					(request, response, chain) -> throttle.run());
			registration.setOrder(Ordered.HIGHEST_PRECEDENCE);
			return registration;
		}

	}

	static class PlainListener {

		@QueueListener
		void listen() {
		}

	}

	@Retention(RetentionPolicy.RUNTIME)
	@MessageMapping
	@interface QueueListener {

	}

}

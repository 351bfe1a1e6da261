package io.distributedlock.job;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;

import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.Patience;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.boot.task.SimpleAsyncTaskSchedulerCustomizer;
import org.springframework.boot.task.ThreadPoolTaskSchedulerCustomizer;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.concurrent.ConcurrentTaskScheduler;

/**
 * An application with a real scheduler, which fires the tasks for 06:00 at startup.
 */
final class StoppingInstance {

	final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final Thread closing = new Thread(this.context::close);

	private volatile Instant now = SimulatedDeployment.SIX.minusMillis(1);

	private final Clock clock = ((InstantSource) () -> this.now).withZone(ZoneOffset.UTC);

	void start(LockStore store, Scheduler scheduler, String timeout) {
		set("spring.lifecycle.timeout-per-shutdown-phase=" + timeout, "distributed-lock.ttl=2m",
				"distributed-lock.response-timeout=20s", "distributed-lock.release-timeout=20s");
		this.context.getBeanFactory().registerSingleton("store", store);
		this.context.registerBean(ThreadPoolTaskSchedulerCustomizer.class, () -> (pool) -> pool.setClock(this.clock));
		this.context.registerBean(SimpleAsyncTaskSchedulerCustomizer.class,
				() -> (threads) -> threads.setClock(this.clock));
		switch (scheduler) {
			case ONE_THREAD -> set("spring.task.scheduling.pool.size=1");
			case FOUR_THREADS -> set("spring.task.scheduling.pool.size=4");
			case AWAITING -> set("spring.task.scheduling.shutdown.await-termination=true",
					"spring.task.scheduling.shutdown.await-termination-period=" + timeout);
			case VIRTUAL -> set("spring.threads.virtual.enabled=true");
			case JDK_POOL -> useJdkPool();
		}
		this.context.register(Application.class);
		this.context.refresh();
		this.now = SimulatedDeployment.SIX;
	}

	private void useJdkPool() {
		ScheduledExecutorService pool = Executors.newScheduledThreadPool(2);
		this.context.registerBean(ScheduledExecutorService.class, () -> pool,
				(bean) -> bean.setDestroyMethodName("shutdown"));
		ConcurrentTaskScheduler scheduler = new ConcurrentTaskScheduler(pool);
		scheduler.setClock(this.clock);
		this.context.registerBean(ConcurrentTaskScheduler.class, () -> scheduler);
	}

	void set(String... properties) {
		TestPropertyValues.of(properties).applyTo(this.context);
	}

	/**
	 * Begin the shutdown, and return as soon as it waits for something.
	 */
	void beginShutdown() {
		this.closing.start();
		Patience.await()
			.during(Duration.ofMillis(10))
			.until(() -> this.closing.getState() == Thread.State.TIMED_WAITING || !this.closing.isAlive());
	}

	void awaitShutdown() {
		Patience.await().until(() -> !this.closing.isAlive());
	}

	enum Scheduler {

		ONE_THREAD, FOUR_THREADS, VIRTUAL, AWAITING, JDK_POOL

	}

	@EnableScheduling
	@ImportAutoConfiguration({ DistributedLockAutoConfiguration.class, LifecycleAutoConfiguration.class,
			TaskSchedulingAutoConfiguration.class })
	static class Application {

	}

}

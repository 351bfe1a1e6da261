package io.distributedlock.job;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.ScheduledLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.SimpleApplicationEventMulticaster;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Jobs in an application with an asynchronous event multicaster.
 */
@Timeout(120)
class AsynchronousEventsTests {

	private static final Instant SIX = Instant.parse("2026-01-01T06:00:00Z");

	private final ManualScheduler scheduler = new ManualScheduler(() -> SIX.minusSeconds(1));

	private final List<Optional<Instant>> dueTimes = new ArrayList<>();

	private final OvertakingMulticaster multicaster = new OvertakingMulticaster();

	@Test
	void dueTimesAreKnownThoughOtherListenersOvertakeTheScheduling() {
		try (GenericApplicationContext context = JobApplication.start((beans) -> {
			beans.registerBean(AbstractApplicationContext.APPLICATION_EVENT_MULTICASTER_BEAN_NAME,
					OvertakingMulticaster.class, () -> this.multicaster);
			beans.registerBean(Work.class, () -> new Work(this.dueTimes));
			beans.registerBean(SchedulingConfigurer.class, () -> this::configure);
		}, "distributed-lock.store=memory")) {
			this.multicaster.scheduling.run();
			this.scheduler.fire("daily");
			assertThat(this.dueTimes).containsExactly(Optional.of(SIX));
		}
	}

	private void configure(ScheduledTaskRegistrar registrar) {
		// Its class allows no proxy, like that in which Spring wraps a pool of the JDK
		registrar.setTaskScheduler(this.scheduler);
		// Spring schedules this task after all configurers, and before the cron tasks
		registrar.addTriggerTask(() -> {
		}, (context) -> {
			this.multicaster.callOtherListeners();
			return null;
		});
	}

	/**
	 * An asynchronous multicaster that lets the test decide when the listeners learn of
	 * the refresh.
	 */
	static class OvertakingMulticaster extends SimpleApplicationEventMulticaster {

		private final List<Runnable> others = new ArrayList<>();

		private Runnable scheduling;

		@Override
		protected void invokeListener(ApplicationListener<?> listener, ApplicationEvent event) {
			Runnable call = () -> super.invokeListener(listener, event);
			if (!(event instanceof ContextRefreshedEvent)) {
				call.run();
			}
			else if (listener instanceof ScheduledTaskHolder) {
				this.scheduling = call;
			}
			else {
				this.others.add(call);
			}
		}

		void callOtherListeners() {
			CompletableFuture.runAsync(() -> this.others.forEach(Runnable::run), (task) -> new Thread(task).start())
				.join();
		}

	}

	static class Work {

		private final List<Optional<Instant>> dueTimes;

		Work(List<Optional<Instant>> dueTimes) {
			this.dueTimes = dueTimes;
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "daily")
		void daily() {
			this.dueTimes.add(DueTime.current());
		}

	}

}

package io.distributedlock.job;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;
import io.distributedlock.job.Firing.Kind;
import io.distributedlock.job.Firing.Task;
import org.aopalliance.intercept.MethodInterceptor;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopConfigException;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.NativeDetector;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.TaskSchedulerRouter;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;

/**
 * Decorates the {@link TaskScheduler} of Spring's {@code ScheduledTaskRegistrar}, and
 * adds each task with its schedule to the {@link TaskRegistry}. That is how the library
 * learns due times, which Spring does not pass to a task.
 */
final class FiringScheduler implements TaskScheduler {

	private final TaskScheduler scheduler;

	private final Supplier<? extends @Nullable TaskScheduler> schedulerBean;

	private final TaskRegistry tasks;

	private final LongSupplier nanoTime;

	private final Map<Kind, Integer> schedulesOfLastMethod = new EnumMap<>(Kind.class);

	private String lastMethod = "";

	FiringScheduler(TaskScheduler scheduler, Supplier<? extends @Nullable TaskScheduler> schedulerBean,
			TaskRegistry tasks, LongSupplier nanoTime) {
		this.scheduler = scheduler;
		this.schedulerBean = schedulerBean;
		this.tasks = tasks;
		this.nanoTime = nanoTime;
	}

	/**
	 * Return this scheduler with the class of the real one, to which the application may
	 * cast {@code registrar.getScheduler()}.
	 * @return a proxy, or null if the class does not allow one
	 */
	@Nullable TaskScheduler withClassOfScheduler() {
		Class<?> type = ClassUtils.getUserClass(this.scheduler);
		if (NativeDetector.inNativeImage() || !(Proxy.isProxyClass(type) || canBeExtended(type))) {
			return null;
		}
		ProxyFactory proxy = new ProxyFactory(this.scheduler);
		proxy.setProxyTargetClass(true);
		proxy.addAdvice((MethodInterceptor) (call) -> {
			Method method = ClassUtils.getMethodIfAvailable(TaskScheduler.class, call.getMethod().getName(),
					call.getMethod().getParameterTypes());
			return (method != null) ? AopUtils.invokeJoinpointUsingReflection(this, method, call.getArguments())
					: call.proceed();
		});
		try {
			return (TaskScheduler) proxy.getProxy(type.getClassLoader());
		}
		catch (AopConfigException ex) {
			PrintableLog.of(FiringScheduler.class).debug("The scheduler cannot have a proxy", ex);
			return null;
		}
	}

	private static boolean canBeExtended(Class<?> type) {
		return !Modifier.isFinal(type.getModifiers()) && Stream.of(type.getMethods())
			.noneMatch(
					(method) -> Modifier.isFinal(method.getModifiers()) && method.getDeclaringClass() != Object.class);
	}

	@Override
	public Clock getClock() {
		return this.scheduler.getClock();
	}

	@Override
	public @Nullable ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
		TriggeredTask planned = new TriggeredTask(TaskCode.of(task), this.scheduler, trigger, this.nanoTime);
		return this.<@Nullable ScheduledFuture<?>>plan(planned,
				(runnable) -> this.scheduler.schedule(runnable, planned.trigger()));
	}

	@Override
	public ScheduledFuture<?> schedule(Runnable task, Instant startTime) {
		return plan(new PlannedTask(TaskCode.of(task), this.scheduler),
				(runnable) -> this.scheduler.schedule(runnable, startTime));
	}

	@Override
	public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant startTime, Duration period) {
		return plan(periodic(task, Kind.RATE, Duration.between(getClock().instant(), startTime), period),
				(runnable) -> this.scheduler.scheduleAtFixedRate(runnable, startTime, period));
	}

	@Override
	public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
		return plan(periodic(task, Kind.RATE, Duration.ZERO, period),
				(runnable) -> this.scheduler.scheduleAtFixedRate(runnable, period));
	}

	@Override
	public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant startTime, Duration delay) {
		return plan(periodic(task, Kind.DELAY, Duration.between(getClock().instant(), startTime), delay),
				(runnable) -> this.scheduler.scheduleWithFixedDelay(runnable, startTime, delay));
	}

	@Override
	public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Duration delay) {
		return plan(periodic(task, Kind.DELAY, Duration.ZERO, delay),
				(runnable) -> this.scheduler.scheduleWithFixedDelay(runnable, delay));
	}

	private <F extends @Nullable ScheduledFuture<?>> F plan(PlannedTask task, Function<Runnable, F> schedule) {
		if (task.code().tracker() != null && hasOneThread(task.code())) {
			task.markSerial();
		}
		Runnable runnable = this.tasks.add(task);
		try {
			F future = schedule.apply(runnable);
			task.scheduled(future);
			return future;
		}
		catch (RuntimeException ex) {
			this.tasks.remove(task);
			throw ex;
		}
	}

	/**
	 * Return whether the scheduler of a task executes one task at a time, as Spring
	 * Boot's does by default.
	 */
	private boolean hasOneThread(TaskCode code) {
		TaskScheduler target = this.scheduler;
		if (target instanceof TaskSchedulerRouter) {
			target = StringUtils.hasLength(code.qualifier()) ? null : this.schedulerBean.get();
		}
		try {
			return target instanceof ThreadPoolTaskScheduler pool
					&& pool.getScheduledExecutor() instanceof ScheduledThreadPoolExecutor threads
					&& threads.getCorePoolSize() == 1;
		}
		catch (IllegalStateException notInitialized) {
			return false;
		}
	}

	private PeriodicTask periodic(Runnable runnable, Kind kind, Duration initialDelay, Duration interval) {
		return new PeriodicTask(TaskCode.of(runnable), this.scheduler, task(runnable.toString(), kind, interval),
				initialDelay, this.nanoTime);
	}

	/**
	 * Create a schedule, and number it among those of its method. Counting works because
	 * Spring registers the schedules of a method one after the other, and names each task
	 * after the method.
	 */
	private synchronized Task task(String method, Kind kind, Duration interval) {
		if (!method.equals(this.lastMethod)) {
			this.lastMethod = method;
			this.schedulesOfLastMethod.clear();
		}
		return new Task(kind, this.schedulesOfLastMethod.merge(kind, 1, Integer::sum) - 1,
				Math.max(JobDefinition.bounded(interval), 1));
	}

}

package io.distributedlock.job;

import java.lang.StackWalker.StackFrame;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

import io.distributedlock.job.Firing.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Connects the calls of jobs with the tasks of the registrar, because Spring does not
 * tell a task when it was due.
 * <p>
 * The task of a job's own {@code @Scheduled} is wrapped, and binds its {@link Firing} to
 * the thread. Other tasks reach the scheduler as they are. If one of them calls a job,
 * the {@link SchedulerStack} shows which one it is.
 * <p>
 * A stack cannot tell apart tasks with the same code, such as one lambda for each tenant.
 * If the scheduler has one thread, the caller is the only task that Spring has marked as
 * started. With several threads, nothing connects a thread with its task, and a wrong
 * guess would run a job twice. So an application with a job that is scheduled in code
 * then has all but the first of those tasks wrapped, too.
 */
final class TaskRegistry {

	/**
	 * The listeners for the tasks of {@code @Scheduled} jobs, by the name of the method.
	 */
	private final Map<String, Consumer<PlannedTask>> jobMethods = new ConcurrentHashMap<>();

	/**
	 * The tasks that are not wrapped, by the method in which they begin.
	 */
	private final Map<Method, Set<PlannedTask>> untouched = new ConcurrentHashMap<>();

	/**
	 * The tasks that repeat, by the name of their code.
	 */
	private final Map<String, Set<PlannedTask>> byName = new ConcurrentHashMap<>();

	/**
	 * The simple names of the jobs' methods that a reactive task calls on a JDK proxy.
	 */
	private final Set<String> proxiedMethods = ConcurrentHashMap.newKeySet();

	private volatile boolean hasJobs;

	private volatile boolean hasJobsInCode;

	void add(JobDefinition job, Class<?> beanClass, Consumer<PlannedTask> listener) {
		this.hasJobs = true;
		if (job.hasSchedule()) {
			this.jobMethods.put(beanClass.getName() + simpleName(job.method()), listener);
			this.jobMethods.putIfAbsent(job.method(), listener);
		}
		else {
			this.hasJobsInCode = true;
		}
	}

	boolean mayBeHiddenByProxy(JobDefinition job) {
		return job.hasSchedule() && this.proxiedMethods.contains(simpleName(job.method()));
	}

	boolean hasJobs() {
		return this.hasJobs;
	}

	/**
	 * Return whether a task consists of nothing but the method of a job.
	 */
	boolean isMethodOfJob(PlannedTask task) {
		String method = task.code().methodName();
		return method != null && this.jobMethods.containsKey(method);
	}

	/**
	 * Add a task that is about to be scheduled.
	 * @return what to pass to the scheduler
	 */
	Runnable add(PlannedTask task) {
		TaskCode code = task.code();
		String method = code.methodName();
		Consumer<PlannedTask> job = (method != null) ? this.jobMethods.get(method) : null;
		if (job != null) {
			job.accept(task);
			return task.wrapped();
		}
		if (task.repeats()) {
			Set<PlannedTask> named = this.byName.computeIfAbsent(code.name(), (name) -> ConcurrentHashMap.newKeySet());
			named.removeIf(PlannedTask::isRetired);
			named.add(task);
		}
		// A reactive task is named after the class of its JDK proxy, which does not show
		// the bean. So wrap it if any job's method has the same simple name
		if (method != null && code.isReactive() && method.contains("$Proxy")
				&& this.jobMethods.keySet().stream().anyMatch((name) -> name.endsWith(simpleName(method)))) {
			this.proxiedMethods.add(simpleName(method));
			return task.wrapped();
		}
		Set<PlannedTask> alike = this.untouched.computeIfAbsent(code.entry(), (entry) -> ConcurrentHashMap.newKeySet());
		// Tasks with the same code can be told apart only on a scheduler with one thread.
		// Even a task that has ended counts, as its last execution may be in progress
		boolean distinct = alike.stream().allMatch((other) -> other.isSerial() && task.isSerial());
		if (this.hasJobsInCode && !(distinct && code.isKnown())) {
			return task.wrapped();
		}
		alike.removeIf((other) -> other.hasEnded() && !other.code().isStarted());
		// A one-time task in code need not be listed, as its calls count as manual. List
		// it only if it could be mistaken for another task with the same code
		if (task.repeats() || method != null || (task.isSerial() && !alike.isEmpty())) {
			alike.add(task);
		}
		return code.task();
	}

	/**
	 * Forget a task that the scheduler has refused.
	 */
	void remove(PlannedTask task) {
		Stream.of(this.untouched.get(task.code().entry()), this.byName.get(task.code().name()))
			.filter(Objects::nonNull)
			.forEach((tasks) -> tasks.remove(task));
	}

	/**
	 * Return the schedules of the task with a name, or none if several tasks have it.
	 */
	List<PlannedTask> named(String name) {
		List<PlannedTask> live = this.byName.getOrDefault(name, Set.of())
			.stream()
			.filter((task) -> !task.isRetired())
			.toList();
		return live.stream().skip(1).allMatch((task) -> task.code().isSameMethodAs(live.get(0).code())) ? live
				: List.of();
	}

	private static String simpleName(String method) {
		return method.substring(method.lastIndexOf('.'));
	}

	/**
	 * Return the cause of a call on a thread to which no firing is bound.
	 */
	Firing firing(SchedulerStack stack) {
		Firing firing = ofUntouchedTask(stack);
		if (firing == null) {
			Firing unknown = Firing.withoutDueTime(stack.kind(this::isAnyExecuting));
			String wrapper = wrapperOn(stack);
			return (wrapper != null) ? unknown.hiddenBy(wrapper) : unknown;
		}
		if (firing.kind() != Kind.MANUAL && stack.endsWithExecution()) {
			// Bind the firing until the thread ends, so that its later calls keep this
			// due time even if the next execution has begun
			firing.enter();
		}
		return firing;
	}

	private @Nullable Firing ofUntouchedTask(SchedulerStack stack) {
		StackFrame entry = stack.entry();
		if (entry == null) {
			return null;
		}
		List<Firing> firings = this.untouched.values()
			.stream()
			.flatMap((alike) -> alike.stream().filter((task) -> alike.size() == 1 || !task.isWaiting()))
			.filter((task) -> task.code().isEnteredAt(entry))
			.flatMap((task) -> Stream.ofNullable(task.firing(stack.isHandedOver())))
			.toList();
		boolean certain = firings.size() == 1 || (!firings.isEmpty() && firings.stream()
			.allMatch((each) -> each.kind() == Kind.CRON && Objects.equals(each.dueTime(), firings.get(0).dueTime())));
		return certain ? firings.get(0) : null;
	}

	/**
	 * Return the name of a task that has run another task on this thread, and so hides
	 * that one. It may only be named in a warning, because it could be a task that
	 * invokes others manually.
	 */
	private @Nullable String wrapperOn(SchedulerStack stack) {
		return stack.beforeEntry()
			.stream()
			.flatMap((frame) -> this.untouched.values()
				.stream()
				.flatMap((alike) -> alike.stream().limit(1))
				.map(PlannedTask::code)
				.filter((code) -> code.methodName() == null && code.isEnteredAt(frame)))
			.map(TaskCode::name)
			.findFirst()
			.orElse(null);
	}

	private boolean isAnyExecuting() {
		return this.untouched.values().stream().flatMap(Set::stream).anyMatch(PlannedTask::isExecuting);
	}

}

package io.distributedlock.job;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The wrappers that every task of a registrar gets: that of Spring, and those that a
 * tracing agent adds. Spring has no accessor for the wrapped task.
 * <p>
 * A {@code Runnable} of the application may also hold another one, but it is code that a
 * {@link OutageRetry} must not repeat unasked. So a wrapper is not recognized by its
 * fields, but by an experiment: whatever encloses a sample in a new {@link Task} is one.
 * The samples are never scheduled or run.
 */
final class TaskWrappers {

	static final Method RUN = ClassUtils.getMethod(Runnable.class, "run");

	static final TaskWrappers OF_JVM = new TaskWrappers((sample) -> new Task(sample).getRunnable());

	/**
	 * How many wrappers may enclose a sample. It ends the search among objects that refer
	 * to each other.
	 */
	private static final int MAX_DEPTH = 5;

	/**
	 * The field that holds the wrapped task, by the class of the wrapper.
	 */
	private final Map<Class<?>, Field> fields = new HashMap<>();

	TaskWrappers(UnaryOperator<Runnable> wrapping) {
		Runnable code = () -> {
		};
		// An agent may have another wrapper for the task of a @Scheduled method
		for (Runnable sample : List.of(code, new ScheduledMethodRunnable(code, RUN))) {
			learn(wrapping.apply(sample), sample, MAX_DEPTH);
		}
	}

	/**
	 * Note the fields that lead from a task to a sample.
	 * @return whether there are such fields, or the task is the sample
	 */
	private boolean learn(Runnable task, Runnable sample, int depth) {
		if (task == sample || depth == 0) {
			return task == sample;
		}
		List<Field> readable = new ArrayList<>();
		ReflectionUtils.doWithFields(task.getClass(), readable::add,
				(field) -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible());
		for (Field field : readable) {
			if (ReflectionUtils.getField(field, task) instanceof Runnable inner && learn(inner, sample, depth - 1)) {
				this.fields.put(task.getClass(), field);
				return true;
			}
		}
		return false;
	}

	/**
	 * Return the code inside all wrappers of a task.
	 */
	Runnable unwrap(Runnable task) {
		Field field = this.fields.get(task.getClass());
		return (field != null && ReflectionUtils.getField(field, task) instanceof Runnable inner) ? unwrap(inner)
				: task;
	}

	/**
	 * Return whether a class has code of a wrapper.
	 */
	boolean hasCodeIn(Class<?> type) {
		return this.fields.keySet().stream().anyMatch(type::isAssignableFrom);
	}

}

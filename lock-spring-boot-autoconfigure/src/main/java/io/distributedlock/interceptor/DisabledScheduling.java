package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.interceptor.call.LockedMethod;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.job.JobDefinition;

import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.util.ClassUtils;

/**
 * Warns if an application has jobs but no scheduling. Spring ignores {@code @Scheduled}
 * silently then, and a job that no instance schedules is never overdue.
 */
final class DisabledScheduling {

	private static final PrintableLog logger = PrintableLog.of(DisabledScheduling.class);

	private static final int MAX_LISTED = 10;

	private DisabledScheduling() {
	}

	/**
	 * Log the warning if it applies.
	 * @param types the types of all beans, because the {@code @Scheduled} method that
	 * calls a job may be in a bean without locks
	 */
	static void report(ListableBeanFactory beanFactory, List<DeclaredLock> locks, Stream<Class<?>> types) {
		if (beanFactory.getBeanNamesForType(ScheduledAnnotationBeanPostProcessor.class, true, false).length > 0
				|| locks.stream().noneMatch((lock) -> lock.definition().job() != null)) {
			return;
		}
		List<String> methods = types.flatMap(DisabledScheduling::scheduledMethods)
			.map(LockedMethod::describe)
			.distinct()
			.sorted()
			.toList();
		if (!methods.isEmpty()) {
			logger
				.warn(("Scheduling is not enabled, so these @Scheduled methods and their jobs are never started: %s%s. "
						+ "Add @EnableScheduling to a configuration class, unless this instance should run no jobs.")
					.formatted(String.join(", ", methods.stream().limit(MAX_LISTED).toList()),
							(methods.size() > MAX_LISTED) ? " and %d more".formatted(methods.size() - MAX_LISTED)
									: ""));
		}
	}

	private static Stream<Method> scheduledMethods(Class<?> type) {
		try {
			return TargetMethod.methodsOf(ClassUtils.getUserClass(type)).stream().filter(JobDefinition::isScheduled);
		}
		catch (IllegalStateException | LinkageError ex) {
			logger.debug("The methods of a bean are not known", ex);
			return Stream.empty();
		}
	}

}

package io.distributedlock.kafka;

import java.util.Arrays;
import java.util.List;

import io.distributedlock.boot3.Boot3;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.DirectFieldAccessor;
import org.springframework.kafka.listener.AfterRollbackProcessor;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.util.ObjectUtils;

/**
 * Tells the after-rollback processor that Spring gives each container from one of the
 * application. Only their settings differ, and those have no getters.
 */
final class ProcessorSettings {

	private ProcessorSettings() {
	}

	/**
	 * Return whether a processor has the settings of a new one.
	 * @throws RuntimeException if a field is missing
	 */
	static boolean areDefault(AfterRollbackProcessor<?, ?> processor) {
		return processor.getClass() == DefaultAfterRollbackProcessor.class
				&& read(processor).equals(read(new DefaultAfterRollbackProcessor<>()));
	}

	private static List<@Nullable Object> read(AfterRollbackProcessor<?, ?> processor) {
		DirectFieldAccessor fields = new DirectFieldAccessor(processor);
		return Arrays.asList(fields.getPropertyValue("commitRecovered"), fields.getPropertyValue("userBackOffFunction"),
				fields.getPropertyValue(Boot3.IN_USE ? "classifier.classified" : "exceptionMatcher.entries"),
				fields.getPropertyValue("failureTracker.backOff"),
				fields.getPropertyValue("failureTracker.retryListeners"),
				// Each processor has its own instance of the default recoverer
				ObjectUtils.nullSafeClassName(fields.getPropertyValue("failureTracker.recoverer")));
	}

}

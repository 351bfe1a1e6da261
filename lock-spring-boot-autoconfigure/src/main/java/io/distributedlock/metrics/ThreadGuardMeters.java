package io.distributedlock.metrics;

import io.distributedlock.InternalApi;
import io.distributedlock.overload.ThreadGuard;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;

import org.springframework.aop.framework.AopInfrastructureBean;

/**
 * Counts the callers that the {@link ThreadGuard} has refused.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ThreadGuardMeters implements MeterBinder, AopInfrastructureBean {

	private final ThreadGuard guard;

	/**
	 * Create an instance.
	 * @param guard the guard
	 */
	public ThreadGuardMeters(ThreadGuard guard) {
		this.guard = guard;
	}

	@Override
	public void bindTo(MeterRegistry registry) {
		FunctionCounter.builder("distributed.lock.web.refused", this.guard, ThreadGuard::refusals)
			.description("Callers that were refused because waiters crowded the threads of the web server")
			.register(registry);
	}

}

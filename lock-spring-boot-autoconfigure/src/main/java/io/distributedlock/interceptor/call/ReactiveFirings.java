package io.distributedlock.interceptor.call;

import java.util.function.UnaryOperator;

import io.distributedlock.job.DueTime;
import io.distributedlock.job.Firing;
import io.distributedlock.job.JobRegistry;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Keeps the {@link Firing} of a reactive job in the context of its subscription. Spring
 * calls such a method once and subscribes for each run, and a retry subscribes on another
 * thread.
 */
final class ReactiveFirings {

	private ReactiveFirings() {
	}

	static @Nullable Object capture(@Nullable Object result, JobRegistry jobs) {
		UnaryOperator<Context> remember = (context) -> context.put(Firing.class, of(context, jobs));
		if (result instanceof Mono<?> mono) {
			return mono.contextWrite(remember);
		}
		return (result instanceof Flux<?> flux) ? flux.contextWrite(remember) : result;
	}

	static Firing of(ContextView context, @Nullable JobRegistry jobs) {
		return context.<Firing>getOrEmpty(Firing.class).map(Firing::forCall).orElseGet(() -> Firing.current(jobs));
	}

	/**
	 * Return the context for the body of a job.
	 */
	static Context inside(Context context, Firing firing) {
		return context.put(Firing.class, firing.inside()).putNonNull(DueTime.CONTEXT_KEY, firing.dueTime());
	}

}

package io.distributedlock.job;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.support.ScheduledMethodRunnable;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link TaskWrappers}, with a stand-in for a tracing agent. The module
 * {@code neighbours} has a test with a real one.
 */
@Tag("internals")
class TaskWrappersTests {

	private static final Runnable CODE = () -> {
	};

	private final TaskWrappers wrappers = new TaskWrappers(TaskWrappersTests::traced);

	@Test
	void codeIsFoundInsideTheWrappersOfSpringAndOfAnAgent() {
		Runnable method = new ScheduledMethodRunnable(CODE, TaskWrappers.RUN);
		assertThat(this.wrappers.unwrap(traced(CODE))).isSameAs(CODE);
		assertThat(this.wrappers.unwrap(traced(method))).isSameAs(method);
		assertThat(this.wrappers.unwrap(traced(traced(CODE)))).isSameAs(CODE);
		assertThat(this.wrappers.hasCodeIn(Span.class)).isTrue();
	}

	@Test
	void taskOfTheApplicationThatHoldsAnotherIsNoWrapper() {
		Runnable own = new ForEachTenant(new ScheduledMethodRunnable(CODE, TaskWrappers.RUN));
		assertThat(this.wrappers.unwrap(traced(own))).isSameAs(own);
		assertThat(this.wrappers.hasCodeIn(ForEachTenant.class)).isFalse();
	}

	@Test
	void withoutAnAgentOnlySpringWraps() {
		Runnable span = new Span(CODE);
		assertThat(TaskWrappers.OF_JVM.unwrap(new Task(span).getRunnable())).isSameAs(span);
	}

	private static Runnable traced(Runnable code) {
		return new Task((code instanceof ScheduledMethodRunnable) ? new MethodSpan(code) : new Span(code))
			.getRunnable();
	}

	private static class Span implements Runnable {

		private final Runnable onEnd = CODE;

		private final Runnable code;

		Span(Runnable code) {
			this.code = code;
		}

		@Override
		public void run() {
			this.code.run();
			this.onEnd.run();
		}

	}

	private static final class MethodSpan extends Span {

		MethodSpan(Runnable code) {
			super(code);
		}

	}

	private record ForEachTenant(Runnable code) implements Runnable {

		@Override
		public void run() {
			this.code.run();
		}

	}

}

package io.distributedlock.internal;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.mock;

class CoalescedTaskTests {

	private final Queue<Runnable> planned = new ArrayDeque<>();

	private final Runnable work = mock(Runnable.class);

	private final CoalescedTask task = new CoalescedTask(this.work, this.planned::add);

	@Test
	void requestThatFailsDoesNotSwallowTheNext() {
		Executor executor = mock();
		willThrow(new InternalError()).willAnswer((call) -> this.planned.add(call.getArgument(0)))
			.given(executor)
			.execute(any());
		CoalescedTask failing = new CoalescedTask(this.work, executor);
		assertThatExceptionOfType(InternalError.class).isThrownBy(failing::request);
		failing.request();
		assertThat(this.planned).hasSize(1);
	}

	@Test
	void requestsBeforeTheStartShareOneRun() {
		this.task.request();
		this.task.request();
		this.planned.forEach(Runnable::run);
		then(this.work).should().run();
	}

	@Test
	void requestDuringARunGetsAnotherOne() {
		willAnswer((call) -> {
			this.task.request();
			return null;
		}).given(this.work).run();
		this.task.request();
		this.planned.remove().run();
		assertThat(this.planned).hasSize(1);
	}

}

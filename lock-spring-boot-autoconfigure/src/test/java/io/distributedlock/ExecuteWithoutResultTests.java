package io.distributedlock;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.eq;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.spy;

/**
 * Tests for {@link LockOperations#executeWithoutResult}.
 */
class ExecuteWithoutResultTests {

	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private final LockSpec lock = LockSpec.of("account", 7);

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@Test
	void actionRunsUnderTheLock() {
		List<Boolean> held = new ArrayList<>();
		this.locks.executeWithoutResult(this.lock, (lease) -> held.add(lease.isHeld()));
		assertThat(held).containsExactly(true);
		assertThat(this.locks.inspect(this.lock).held()).isFalse();
	}

	@Test
	void exceptionArrivesUnchangedAfterTheRelease() {
		RuntimeException failure = new IllegalStateException("declined");
		assertThatThrownBy(() -> this.locks.executeWithoutResult(this.lock, (lease) -> {
			throw failure;
		})).isSameAs(failure);
		assertThat(this.locks.inspect(this.lock).held()).isFalse();
	}

	@Test
	void decoratorOfExecuteSeesTheCall() {
		LockOperations decorator = spy(this.locks);
		decorator.executeWithoutResult(this.lock, LockLease::ensureHeld);
		then(decorator).should().execute(eq(this.lock), any());
	}

	@Test
	void decoratorOfExecuteSeesNoResult() {
		LockOperations decorator = spy(this.locks);
		List<Object> results = new ArrayList<>();
		willAnswer((call) -> {
			results.add(call.callRealMethod());
			return null;
		}).given(decorator).execute(eq(this.lock), any());
		decorator.executeWithoutResult(this.lock, LockLease::ensureHeld);
		assertThat(results).singleElement().isNull();
	}

}

package io.distributedlock.engine;

import java.util.List;

import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link Waiter}.
 */
class WaiterTests {

	@Test
	void errorBlamesAnotherProgramOnlyIfItsOwnerIdWasSeen() {
		LockSpec spec = LockSpec.of("k");
		Waiter waiter = new Waiter(QueueKey.of(spec, LockSettings.defaults()), spec, null, 0, 0);
		assertThat(waiter.notAcquired(0, null, List.of())).hasMessageContaining("other callers came first");
		waiter.heldBy(new SeenHolder("foreign", null, 0));
		assertThat(waiter.notAcquired(0, null, List.of())).hasMessageContaining("it is held by another program");
	}

}

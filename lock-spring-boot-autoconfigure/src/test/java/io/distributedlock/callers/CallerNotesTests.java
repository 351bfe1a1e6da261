package io.distributedlock.callers;

import java.util.List;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

@Tag("full")
class CallerNotesTests {

	private final MemoryLockStore store = new MemoryLockStore();

	@AutoClose("stop")
	private final LockTemplate locks = new LockTemplate(this.store, LockSettings.defaults());

	@Test
	void massOfLocksGetsFewNotesAndLeavesRoomForOthers() {
		List<LockSpec> mass = IntStream.range(0, 6000).mapToObj((i) -> LockSpec.of("session", i)).toList();
		try (LockLeases sessions = this.locks.acquireAll(mass)) {
			Awaitility.await()
				.until(() -> mass.stream().filter(this::hasNote).count() >= CallerNotes.MAX_NOTES_PER_NAME);
			try (LockLease order = this.locks.acquire(LockSpec.of("order", 42))) {
				Awaitility.await().until(() -> hasNote(LockSpec.of("order", 42)));
			}
			assertThat(mass.stream().filter(this::hasNote).count()).isEqualTo(CallerNotes.MAX_NOTES_PER_NAME);
		}
	}

	private boolean hasNote(LockSpec spec) {
		return !this.store.notes().read(spec.key()).toCompletableFuture().join().isEmpty();
	}

}

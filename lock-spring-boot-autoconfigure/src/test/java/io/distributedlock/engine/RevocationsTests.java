package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.Note;
import io.distributedlock.store.NoteStore;
import io.distributedlock.store.NoteText;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.spy;

/**
 * Which holder of another instance loses its permit in a forced release.
 */
@Tag("boot-neutral")
class RevocationsTests {

	private static final Duration TTL = Duration.ofHours(1);

	private final MemoryLockStore store = spy(new MemoryLockStore());

	@AutoClose("stop")
	private final LockTemplate locks = new LockTemplate(this.store, LockSettings.defaults());

	@BeforeEach
	void start() {
		this.locks.start();
	}

	@Test
	void resultNamesTheOldestHolderWithItsAge() {
		hold(0, 1, 2);
		note(0, Duration.ofMinutes(1));
		note(1, Duration.ofMinutes(20));
		LockState before = forceRelease();
		assertThat(before.holder()).isEqualTo(owner(1));
		assertThat(before.heldFor()).isBetween(Duration.ofMinutes(19), Duration.ofMinutes(21));
		assertThat(before.fencingToken()).as("the token of another holder").isZero();
		assertThat(holders()).containsExactlyInAnyOrder(owner(0), owner(2));
	}

	@Test
	void nextOldestLosesItsPermitIfTheOldestHasJustLeft() {
		hold(0, 1, 2);
		note(0, Duration.ofMinutes(3));
		note(1, Duration.ofMinutes(1));
		note(2, Duration.ofMinutes(2));
		willAnswer((call) -> {
			this.store.release(new LeaseRequest("k", owner(0), TTL));
			return call.callRealMethod();
		}).given(this.store).revoke(any());
		assertThat(forceRelease().holder()).isEqualTo(owner(2));
		assertThat(holders()).containsExactly(owner(1));
	}

	@Test
	void holderThatEntersDuringTheReleaseKeepsItsPermit() {
		hold(0);
		willAnswer((call) -> {
			Object state = call.callRealMethod();
			hold(1);
			return state;
		}).willCallRealMethod().given(this.store).inspect("k");
		assertThat(forceRelease().holder()).isEqualTo(owner(0));
		assertThat(holders()).containsExactly(owner(1));
	}

	@Test
	void oldestHolderIsFoundAmongMoreThanTheStoreLists() {
		int last = LockStore.MAX_WAITERS + 10;
		hold(IntStream.rangeClosed(0, last).toArray());
		assertThat(holders()).doesNotContain(owner(last));
		note(0, Duration.ofMinutes(1));
		note(last, Duration.ofMinutes(2));
		assertThat(forceRelease().holder()).isEqualTo(owner(last));
	}

	@Test
	void noHolderLosesItsPermitIfTheNotesCannotBeRead() {
		hold(0, 1);
		NoteStore notes = mock();
		given(notes.read("k"))
			.willReturn(CompletableFuture.failedStage(new LockStoreUnavailableException("No reply", null)));
		willReturn(notes).given(this.store).notes();
		assertThat(this.locks.forceRelease("k").toCompletableFuture()).isCompletedExceptionally();
		assertThat(holders()).hasSize(2);
	}

	private void hold(int... holders) {
		for (int holder : holders) {
			this.store.acquire(new LeaseRequest("k", owner(holder), TTL), false);
		}
	}

	private void note(int holder, Duration age) {
		long since = System.currentTimeMillis() - age.toMillis();
		String line = NoteText.line("holder", owner(holder), null, null, since, null, null);
		this.store.notes().write(Map.of("k", new Note(instance(holder), 1, line)), TTL);
	}

	private LockState forceRelease() {
		return this.locks.forceRelease("k").toCompletableFuture().join();
	}

	private List<String> holders() {
		LockState state = this.store.inspect("k").toCompletableFuture().join();
		return Stream.concat(Stream.ofNullable(state.holder()), state.others().stream()).toList();
	}

	private static String owner(int holder) {
		return instance(holder) + "#1~500";
	}

	private static String instance(int holder) {
		return "other@host/%s:random".formatted(holder);
	}

}

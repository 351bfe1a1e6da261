package io.distributedlock.deadlock;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

import io.distributedlock.LockDeadlockException;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.Note;
import io.distributedlock.store.NoteStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs the rounds by hand, so that "no victim" does not depend on time.
 */
class DeadlockDetectorTests {

	private final NoteStore notes = new MemoryLockStore().notes();

	private final List<String> victims = new ArrayList<>();

	private final Instance here = new Instance("here");

	private final Instance there = new Instance("there");

	@Test
	void waitThatEndsFirstGivesWayOnlyAfterTheOtherInstanceHasConfirmed() {
		suspectDeadlock();
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("here2");
	}

	@Test
	void callerThatExpectsToFailGivesWayEvenIfItsWaitEndsLast() {
		this.here.block(1, hold("a", true), "b", 1);
		this.there.block(2, hold("b", true), "a", 1, new Wait.Rank(true, 2, 60_000));
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("there2");
	}

	@Test
	void shortWaitGivesWayEvenIfItBeganLast() {
		this.here.block(1, hold("a", true), "b", 1);
		this.there.block(2, hold("b", true), "a", 1, new Wait.Rank(false, 1000, 500));
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("there2");
	}

	@ParameterizedTest
	@CsvSource({ "true,5000", "false,500" })
	void severalReadersThatBackOffGiveWayRatherThanOneWriter(boolean optional, long waitTime) {
		this.here.block(1, hold("a", true), "b", 1);
		this.there.block(2, hold("b", false), "a", 1, new Wait.Rank(optional, 2, waitTime));
		this.there.block(3, hold("b", false), "a", 1, new Wait.Rank(optional, 3, waitTime));
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("there2", "there3");
	}

	@Test
	void outdatedReportCausesNoVictim() {
		this.there.detector.remove(suspectDeadlock());
		run(this.here, this.there);
		assertThat(this.victims).isEmpty();
	}

	private BlockedThread suspectDeadlock() {
		this.here.block(0, hold("c", true), "b", 1);
		BlockedThread other = this.there.block(3, hold("b", true), "a", 1);
		run(this.here, this.there);
		this.here.block(2, hold("a", true), "b", 1);
		run(this.here);
		assertThat(this.victims).isEmpty();
		return other;
	}

	@Test
	void cycleIsADeadlockOnlyWhenItHasAllPermits() {
		this.here.block(1, hold("a", true), "permits", 2);
		this.there.block(2, hold("permits", false), "a", 1);
		run(this.here, this.there);
		assertThat(this.victims).isEmpty();
		this.here.block(3, hold("permits", false), "a", 1);
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("here1");
	}

	@Test
	void oneWriterGivesWayRatherThanSeveralReaders() {
		this.there.block(1, hold("b", false), "a", 1);
		this.there.block(2, hold("b", false), "a", 1);
		this.here.block(3, hold("a", true), "b", 1);
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("here3");
	}

	@Test
	void damagedReportsAreIgnored() {
		this.notes.write(Map.of("distributed-lock:waits", new Note("other", 1, "new\nhold\ta\nwait\tx")),
				Duration.ofMinutes(1));
		this.here.block(1, hold("a", true), "b", 1);
		this.there.block(2, hold("b", true), "a", 1);
		run(this.here, this.there);
		assertThat(this.victims).containsExactly("here1");
	}

	private static Wait.Hold hold(String key, boolean exclusive) {
		return new Wait.Hold(key, null, exclusive, Long.MAX_VALUE);
	}

	private static void run(Instance... instances) {
		for (int step = 0; step < 200; step++) {
			Stream.of(instances)
				.map((instance) -> instance.tasks.poll())
				.filter(Objects::nonNull)
				.forEach(Runnable::run);
		}
	}

	private final class Instance {

		private final Queue<Runnable> tasks = new ArrayDeque<>();

		private final String name;

		private final DeadlockDetector detector;

		Instance(String name) {
			this.name = name;
			this.detector = new DeadlockDetector(name, DeadlockDetectorTests.this.notes,
					(task, delay) -> this.tasks.add(task), Duration.ofMinutes(1));
		}

		BlockedThread block(int number, Wait.Hold hold, String key, int permits) {
			return block(number, hold, key, permits, new Wait.Rank(false, number, 5000));
		}

		BlockedThread block(int number, Wait.Hold hold, String key, int permits, Wait.Rank rank) {
			BlockedThread thread = new FixedThread(new Wait(this.name, number, rank, this.name + number, null, key,
					permits, false, 5000, List.of(hold)), DeadlockDetectorTests.this.victims);
			this.detector.add(thread);
			return thread;
		}

	}

	private record FixedThread(Wait state, List<String> victims) implements BlockedThread {

		@Override
		public String wants() {
			return this.state.key();
		}

		@Override
		public boolean isBlocked() {
			return !this.victims.contains(this.state.thread());
		}

		@Override
		public boolean holdsAny(Set<String> keys) {
			return keys.contains(this.state.holds().get(0).key());
		}

		@Override
		public CompletionStage<Wait> describe(Set<String> keys) {
			return CompletableFuture.completedStage(this.state);
		}

		@Override
		public void goFirst() {
		}

		@Override
		public void giveWay(List<LockDeadlockException.Link> cycle) {
			this.victims.add(cycle.get(0).thread());
		}

	}

}

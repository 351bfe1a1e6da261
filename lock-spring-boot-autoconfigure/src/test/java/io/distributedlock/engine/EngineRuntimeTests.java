package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import io.distributedlock.memory.TimedMemoryLocks;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that an engine takes its time, threads and randomness from its
 * {@link EngineRuntime}.
 */
class EngineRuntimeTests {

	@Test
	void seedDecidesWhenInstancesGetTheirLocks() {
		assertThat(grants(1)).hasSize(3).isEqualTo(grants(1)).isNotEqualTo(grants(2));
	}

	/**
	 * Let three instances poll for two locks, which each holds for longer than their time
	 * to live.
	 */
	private static List<String> grants(long seed) {
		SimulatedTime time = new SimulatedTime();
		Random random = new Random(seed);
		ControlledStore store = new ControlledStore(TimedMemoryLocks.create(time::nanoTime));
		store.queues = false;
		List<String> grants = new ArrayList<>();
		List<CompletableFuture<Void>> calls = new ArrayList<>();
		for (int i = 0; i < 3; i++) {
			LockClock clock = new LockClock(time::nanoTime, () -> time.nanoTime() / 1_000_000);
			LockTemplate locks = new LockTemplate(store, LockSettings.defaults(), List.of(),
					SimulatedTime.runtime(clock, time::schedule, random));
			locks.start();
			CompletableFuture<LockLeases> call = locks.acquireAllAsync(List.of(waiting("a"), waiting("b")));
			calls.add(call.thenAccept((leases) -> {
				grants.add(store.holder("a") + " at " + time.nanoTime());
				time.schedule(leases::close, Duration.ofMinutes(1).toNanos());
			}));
		}
		time.pass(Duration.ofMinutes(5));
		assertThat(calls).allSatisfy((call) -> assertThat(call).isCompleted());
		return grants;
	}

	private static LockSpec waiting(String key) {
		return LockSpec.of(key).withWaitTime(Duration.ofMinutes(3));
	}

}

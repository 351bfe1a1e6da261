package io.distributedlock.overload;

import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;

import io.distributedlock.overload.SimulatedServer.Call;
import io.distributedlock.overload.SimulatedServer.Counts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link LoadShedder} in a {@link SimulatedServer}, which also checks each
 * refusal. All times are milliseconds.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("boot-neutral")
class LoadShedderTests {

	private static final int WAIT = 5_000;

	/**
	 * The time within which a probe gets a thread in a server that has recovered.
	 */
	private static final int PROMPT = 1_000;

	private static final Call ORDERS = new Call("order", 1_000_000, 5, WAIT, false);

	@Test
	void retriesAreRefusedOnlyWhileTheStoreKeepsFailingAndARequestWaits() {
		AtomicLong now = new AtomicLong();
		AtomicInteger queued = new AtomicInteger(1);
		AtomicInteger refusals = new AtomicInteger();
		LoadShedder shedder = new LoadShedder(new ServerPool(Runnable::run, 8, queued::get, 1_000), now::get,
				Runnable::run, refusals::incrementAndGet);
		LongPredicate refusedAfter = (millis) -> shedder.refuseRetry("k", millis * 1_000_000, () -> true);
		assertThat(refusedAfter.test(499)).as("after a dropped connection").isFalse();
		assertThat(refusedAfter.test(500)).as("in an outage").isTrue();
		assertThat(refusedAfter.test(0)).as("for the next caller").isTrue();
		queued.set(0);
		assertThat(refusedAfter.test(4_000)).as("with a thread to spare").isFalse();
		queued.set(1);
		now.addAndGet(2_000_000_000);
		assertThat(refusedAfter.test(0)).as("after the outage").isFalse();
		assertThat(refusals).hasValue(2);
	}

	@Test
	@Tag("full")
	void loadsThatAreServedWithoutTheGuardAreServedWithIt() {
		assertServedAlike(0, 30);
	}

	@Test
	@Tag("full")
	@Tag("nightly")
	void manyLoadsThatAreServedWithoutTheGuardAreServedWithIt() {
		assertServedAlike(30, Integer.getInteger("guard.seeds", 200));
	}

	private static void assertServedAlike(int firstSeed, int seeds) {
		int backedUp = 0;
		int refusing = 0;
		for (int seed = firstSeed; seed < firstSeed + seeds; seed++) {
			int waitTime = 1_000 * (1 + seed % 5);
			Counts without = randomLoad(seed, waitTime, false);
			Counts with = randomLoad(seed, waitTime, true);
			if (without.timedOut == 0 && without.longestWaitForThread <= waitTime) {
				assertThat(with.refused).as("refusals with seed %d", seed).isZero();
				assertThat(with.granted).as("grants with seed %d", seed).isEqualTo(without.granted);
				backedUp += (without.longestWaitForThread >= 400) ? 1 : 0;
			}
			refusing += (with.refused > 0) ? 1 : 0;
		}
		assertThat(backedUp).as("served loads that have backed up the server").isGreaterThan(seeds / 6);
		assertThat(refusing).as("loads of which the guard has refused a part").isGreaterThan(seeds / 20);
	}

	/**
	 * Run a load near the limits of its locks and threads.
	 */
	private static Counts randomLoad(int seed, int waitTime, boolean guarded) {
		Random random = new Random(seed * 0x9E3779B97F4A7C15L);
		int threads = new int[] { 8, 20, 40, 40, 200 }[random.nextInt(5)];
		long end = 6L * waitTime;
		SimulatedServer server = new SimulatedServer(threads, guarded, seed);
		int keys = Math.min(new int[] { 1, 1, 2, 5, 20 }[random.nextInt(5)], threads / 4);
		// With all threads on one key, a caller waits for a part of its wait time
		int work = Math.max((int) (random.nextDouble(0.2, 1.1) * waitTime * Math.sqrt(keys) / threads), 4);
		Call call = new Call("stock", keys, work, waitTime, random.nextInt(3) > 0);
		int perWaitTime = (int) (call.capacity() * waitTime / 1000);
		int kind = random.nextInt(4);
		if (kind != 0) {
			server.openLoop(0, end, call.capacity() * ((kind == 1) ? random.nextDouble(0.7, 1.3) : 0.3), call);
		}
		if (kind % 2 == 0) {
			server.closedLoop(0, end, threads / 2 + random.nextInt(threads / 2 + perWaitTime),
					random.nextBoolean() ? 50 : waitTime / 2, call);
		}
		if (kind == 3 || random.nextInt(4) == 0) {
			long from = random.nextLong(end / 2);
			int calls = threads + random.nextInt(perWaitTime + 1);
			int length = random.nextBoolean() ? 50 : 1 + random.nextInt(2 * waitTime);
			server.openLoop(from, from + length, calls * 1000.0 / length, call);
		}
		if (random.nextInt(3) == 0) {
			long from = random.nextLong(end / 2);
			server.outage(from, from + (long) (random.nextDouble(0.1, 1.2) * waitTime));
			server.openLoop(0, end, random.nextDouble(0.1, 1.5) * threads * 1000 / waitTime,
					new Call("order", 1_000_000, 5, waitTime, random.nextBoolean()));
		}
		if (random.nextBoolean()) {
			server.openLoop(0, end, random.nextDouble(0.05, 0.6) * threads * 5, new Call("page", 0, 200, 0, true));
		}
		return server.runUntil(3 * end);
	}

	/**
	 * With 300 clients, a request waits 13 s for its thread.
	 */
	@ParameterizedTest
	@CsvSource({ "60,true", "60,false", "300,true" })
	void stableQueueIsServedWithAWarning(int clients, boolean loud, CapturedOutput output) {
		Counts counts = server(40).closedLoop(0, 60_000, clients, 20, new Call("stock", 2, 100, WAIT, loud))
			.runUntil(60_000);
		assertThat(counts.refused + counts.timedOut).isZero();
		assertThat(output).containsOnlyOnce("Waiters fill the 40 threads").contains("lock 'stock", "'maxWaiters'");
	}

	@Test
	void shrinkingQueueIsServed() {
		Call call = hot(100, true);
		Counts counts = server(40).burst(0, 400, call).openLoop(0, 60_000, 5, call).runUntil(100_000);
		assertThat(counts.longestWaitForThread).isGreaterThan(5 * WAIT);
		assertThat(counts.refused + counts.timedOut).isZero();
	}

	@Test
	void failoverUnderLoadIsWaitedOut() {
		Counts counts = server(40).openLoop(0, 20_000, 40, new Call("stock", 2, 40, WAIT, true))
			.outage(1_000, 5_000)
			.runUntil(40_000);
		assertThat(counts.longestWaitForThread).isGreaterThan(2_000);
		assertThat(counts.refused + counts.timedOut).isZero();
	}

	/**
	 * The queue and the failover each take less than the wait time, but more together.
	 */
	@ParameterizedTest
	@CsvSource({ "1,75,3000", "1,50,4500", "1,100,3000", "4,250,4000" })
	void failoverThatTimesOutAStableQueueCostsNoFurtherCalls(int keys, int work, int pause) {
		Counts counts = server(40).closedLoop(0, 30_000, 70, 5, new Call("stock", keys, work, WAIT, true))
			.outage(6_000, 6_000 + pause)
			.runUntil(40_000);
		assertThat(counts.timedOut).isGreaterThanOrEqualTo(10);
		assertThat(counts.refused).isZero();
	}

	@Test
	void longOutageBehindAStableQueueLeavesThreadsFree() {
		SimulatedServer server = server(40).closedLoop(0, 30_000, 70, 200, hot(75, false)).outage(6_000, 30_000);
		server.runUntil(6_000 + 2 * WAIT);
		assertThat(server.runUntil(29_999).longestWaitForThread).isLessThanOrEqualTo(PROMPT);
	}

	/**
	 * With 100 ms of work, all callers get their lock. With 500 ms, many time out.
	 */
	@ParameterizedTest
	@ValueSource(ints = { 100, 500 })
	void callersThatWouldSkipAreNotRefusedForABusyLock(int work, CapturedOutput output) {
		Counts counts = server(40).openLoop(0, 30_000, 25, hot(work, false)).runUntil(30_000);
		assertThat(counts.longestWaitForThread).isGreaterThan(2 * WAIT);
		assertThat(counts.refused).isZero();
		assertThat(output).contains("'maxWaiters'");
	}

	@Test
	void callersThatWouldSkipCauseTheWarningWhileOthersAreRefused(CapturedOutput output) {
		SimulatedServer server = server(40).openLoop(0, 60_000, 10, hot(500, false))
			.openLoop(0, 60_000, 10, hot(500, true));
		assertThat(server.runUntil(60_000).refused).isPositive();
		assertThat(output).contains("'maxWaiters'");
	}

	@Test
	void importSkipsNoMoreItemsBehindASlowOneThanWithoutTheGuard() {
		assertThat(importBehindASlowItem(true)).usingRecursiveComparison().isEqualTo(importBehindASlowItem(false));
	}

	private static Counts importBehindASlowItem(boolean guarded) {
		Counts counts = new SimulatedServer(40, guarded, 1).burst(0, 1, hot(7_000, false))
			.closedLoop(100, 30_000, 60, 20, hot(20, false))
			.runUntil(40_000);
		assertThat(counts.timedOut).isPositive();
		return counts;
	}

	@Test
	void importIsNotBlamedForTheTimeoutsOfOthers() {
		SimulatedServer server = server(40).closedLoop(0, 30_000, 60, 5, hot(50, true))
			.openLoop(0, 30_000, 20, new Call("hot", 1, 50, 100, true))
			.burst(0, 1, new Call("report", 1, 60_000, WAIT, true))
			.openLoop(0, 30_000, 0.5, new Call("report", 1, 10, WAIT, true));
		Counts counts = server.runUntil(30_000);
		assertThat(counts.timedOut).isGreaterThan(100);
		assertThat(counts.refused).isZero();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void importIsRefusedOnlyUntilTheCauseOfTheTimeoutsHasGone(boolean outage) {
		SimulatedServer server = server(40).closedLoop(100, 30_000, 60, 20, hot(20, !outage));
		if (outage) {
			server.outage(0, 7_000);
		}
		else {
			server.burst(0, 1, hot(7_000, true));
		}
		assertThat(server.runUntil(7_050).refused).isPositive();
		Counts after = server.runUntil(30_000);
		assertThat(after.refused + after.timedOut).isZero();
	}

	/**
	 * With 200 threads and 20 ms of work, no caller times out.
	 */
	@ParameterizedTest
	@Tag("full")
	@CsvSource({ "200,1,80,50,10000", "200,1,100,20,15500", "200,1,500,20,7000", "40,1,25,100,13000",
			"200,10,400,100,9000" })
	void hotKeysLeaveThreadsFreeAndKeepTheirLocksBusy(int threads, int keys, int rate, int work, int recovery,
			CapturedOutput output) {
		Call call = new Call("hot", keys, work, WAIT, true);
		SimulatedServer server = server(threads).openLoop(0, recovery + 15_000, rate, call);
		server.runUntil(recovery);
		assertRecovered(server.runUntil(recovery + 15_000), 15 * call.capacity());
		assertThat(output).containsOnlyOnce("Waiters crowd the %d threads".formatted(threads));
	}

	/**
	 * The clock starts when the server is full. Unless callers time out, the guard must
	 * wait until a request has queued for a whole wait time, which takes
	 * {@code load / (load - 1)} wait times. Slow pages compete for the freed threads, so
	 * probes take longer than with waiters alone.
	 */
	@Test
	@Tag("full")
	void anyOverloadEndsWithinAboutTwoWaitTimes() {
		for (int seed = 0; seed < 20; seed++) {
			Random random = new Random(seed * 0x9E3779B97F4A7C15L);
			int threads = random.nextBoolean() ? 40 : 200;
			int keys = 1 + random.nextInt(3);
			int work = (int) (random.nextDouble(0.5, 4) * WAIT * keys / threads);
			Call call = new Call("hot", keys, work, WAIT, true);
			double rate = Math.max(call.capacity(), threads * 1000.0 / WAIT) * random.nextDouble(2.5, 8);
			long recovery = (long) (1000 * threads / (rate - call.capacity())) + 5 * WAIT / 2;
			SimulatedServer server = new SimulatedServer(threads, true, seed).openLoop(0, recovery + 30_000, rate, call)
				.openLoop(0, recovery + 30_000, random.nextDouble(0.01, 0.3) * threads * 5,
						new Call("page", 0, 200, 0, true));
			server.runUntil(recovery);
			Counts counts = server.runUntil(recovery + 30_000);
			assertThat(counts.longestWaitForThread).as("delay with seed %d", seed).isLessThan(2 * PROMPT);
			assertThat((double) counts.granted).as("grants with seed %d", seed).isGreaterThan(27 * call.capacity());
		}
	}

	@Test
	@Tag("full")
	void overloadIsNoticedIfTheServerAcceptsNoMoreConnections() {
		Call call = hot(5, true);
		SimulatedServer server = server(200).openLoop(0, 15_000, 4_000, call);
		assertThat(server.runUntil(11_000).longestWaitForThread).isGreaterThan(WAIT);
		assertRecovered(server.runUntil(15_000), 4 * call.capacity());
	}

	@Test
	@Tag("full")
	void clientsThatTimeOutAndTryAgainLeaveThreadsFree() {
		Call call = hot(250, true);
		SimulatedServer server = server(40).closedLoop(0, 30_000, 100, 100, call);
		server.runUntil(2 * WAIT);
		assertRecovered(server.runUntil(30_000), 20 * call.capacity());
	}

	private static void assertRecovered(Counts counts, double capacity) {
		assertThat(counts.longestWaitForThread).isLessThanOrEqualTo(PROMPT);
		assertThat((double) counts.granted).isGreaterThanOrEqualTo(0.9 * capacity);
	}

	@ParameterizedTest
	@Tag("full")
	@ValueSource(ints = { 60, 1000 })
	void outageLeavesThreadsFree(int rate) {
		SimulatedServer server = server(200).openLoop(0, 18_000, rate, ORDERS).outage(0, 18_000);
		server.runUntil(7_000);
		assertThat(server.runUntil(17_999).longestWaitForThread).isLessThanOrEqualTo(PROMPT);
	}

	@Test
	void callersThatArriveAndGiveUpTogetherRemainOneOverload() {
		SimulatedServer server = server(40).closedLoop(0, 20_000, 80, 200, ORDERS).outage(0, 20_000);
		server.runUntil(6_000);
		assertThat(server.runUntil(19_999).longestWaitForThread).isLessThanOrEqualTo(200);
	}

	@Test
	void otherKeysMayStillWaitBesideAHotKey() {
		SimulatedServer server = server(200).openLoop(0, 12_000, 80, hot(50, true))
			.burst(10_001, 20, new Call("other", 1, 50, WAIT, true));
		server.runUntil(10_000);
		assertThat(server.runUntil(12_000).granted).isEqualTo(40 + 20);
	}

	/**
	 * The workers try again at once, so refusals make them look like the spike.
	 */
	@ParameterizedTest
	@CsvSource({ "16,0", "38,3000", "60,3000" })
	@Tag("full")
	void refusalsEndAfterASpike(int workers, int afterwards) {
		Call call = hot(50, true);
		SimulatedServer server = server(40).closedLoop(0, 40_000, workers, 20, call).openLoop(0, 12_000, 100, call);
		assertThat(server.runUntil(12_500 + afterwards).refused).isPositive();
		Counts after = server.runUntil(40_000);
		assertThat(after.refused + after.timedOut).isZero();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	@Tag("full")
	void burstIsServedSoonAfterTheCauseHasGone(boolean outage) {
		Call call = hot(20, true);
		SimulatedServer server = server(200).openLoop(0, 9_000, 300, call).outage(0, outage ? 9_000 : 0);
		assertThat(server.runUntil(14_000).refused).isPositive();
		Counts after = server.burst(14_000, 240, call).runUntil(30_050);
		assertThat(after.granted).isEqualTo(240);
		assertThat(server.isAtRest()).isTrue();
	}

	@Test
	void shortWaitIsNotBlamedForABurstOfLongOnes() {
		Counts counts = server(200).burst(0, 500, new Call("hot", 1, 20, 30_000, true))
			.burst(0, 10, new Call("other", 1, 20, 1_000, true))
			.runUntil(11_000);
		assertThat(counts.granted).isEqualTo(510);
	}

	@Test
	@Tag("full")
	void refusalsContinueIfCallersAreRareAndWaitLong() {
		SimulatedServer server = server(200).openLoop(0, 1_400_000, 0.5, new Call("hot", 1, 20, 600_000, true))
			.outage(0, 1_400_000);
		server.runUntil(900_000);
		assertThat(server.runUntil(1_399_000).longestWaitForThread).isLessThanOrEqualTo(200);
	}

	private static SimulatedServer server(int threads) {
		return new SimulatedServer(threads, true, 1);
	}

	private static Call hot(int work, boolean loud) {
		return new Call("hot", 1, work, WAIT, loud);
	}

}

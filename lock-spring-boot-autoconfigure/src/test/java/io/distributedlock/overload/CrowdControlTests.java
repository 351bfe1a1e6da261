package io.distributedlock.overload;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.IntFunction;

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
 * Tests for {@link CrowdControl} in a simulated web server with 200 threads, whose clock
 * advances in steps of 10 ms. All times are milliseconds.
 */
@ExtendWith(OutputCaptureExtension.class)
class CrowdControlTests {

	private static final int STEP = 10;

	private static final int THREADS = 200;

	private final Queue<Runnable> backlog = new ArrayDeque<>();

	private final Queue<Runnable> reviews = new ArrayDeque<>();

	private final List<Request> waiting = new ArrayList<>();

	private final Map<String, Long> heldUntil = new HashMap<>();

	private long now;

	private int work = 20;

	private long waitTime = 5_000;

	private boolean outage;

	private boolean retry;

	private int granted;

	private int refused;

	private int timedOut;

	private long slowestProbe;

	private final CrowdControl control = new CrowdControl(new ServerPool(this.backlog::add, THREADS),
			() -> nanos(this.now), this.reviews::add, () -> this.refused++);

	@ParameterizedTest
	@CsvSource({ "1,100,20", "1,80,50", "1,1000,10", "20,400,100" })
	void hotKeysLeaveThreadsFreeAndKeepTheirLocksBusy(int keys, int rate, int work, CapturedOutput output) {
		this.work = work;
		run(8_000, rate, (i) -> "hot" + i % keys);
		forget();
		run(5_000, rate, (i) -> "hot" + i % keys);
		assertThat(this.slowestProbe).isLessThanOrEqualTo(STEP);
		assertThat(this.granted).isGreaterThanOrEqualTo(keys * 5_000 / work * 9 / 10);
		assertThat(output).containsOnlyOnce("Waiters crowd the 200 threads");
	}

	@ParameterizedTest
	@ValueSource(ints = { 60, 2500 })
	void outageLeavesThreadsFree(int rate) {
		this.outage = true;
		run(9_000, rate, (i) -> "order" + i);
		forget();
		run(2_000, rate, (i) -> "order" + i);
		assertThat(this.slowestProbe).isLessThan(200);
		assertThat(this.refused).isPositive();
	}

	@Test
	void callersThatArriveAndGiveUpTogetherRemainOneCrowd() {
		this.outage = true;
		this.retry = true;
		burst(400, (i) -> "order" + i);
		idle(6_000);
		forget();
		idle(2_000);
		assertThat(this.slowestProbe).isLessThan(1_000);
		assertThat(this.refused).isPositive();
	}

	@Test
	void otherKeysMayStillWaitBesideAHotKey() {
		run(8_000, 100, (i) -> "hot");
		forget();
		burst(20, (i) -> "other");
		idle(STEP);
		assertThat(this.refused).isZero();
		assertThat(this.waiting).filteredOn((request) -> request.key().equals("other")).hasSize(19);
	}

	@Test
	void burstThatTheLockCanServeInTheWaitTimeIsServed() {
		burst(249, (i) -> "hot");
		idle(6_000);
		assertThat(this.slowestProbe).isGreaterThan(500);
		assertThat(this.granted).isEqualTo(249);
	}

	@Test
	void failoverIsWaitedOut() {
		this.outage = true;
		run(4_900, 500, (i) -> "order" + i);
		this.outage = false;
		idle(2_000);
		assertThat(this.granted).isEqualTo(2_450);
	}

	@ParameterizedTest
	@ValueSource(ints = { 190, 210 })
	void steadyWaitersThatHardlyDelayOtherRequestsAreServed(int clients) {
		this.retry = true;
		burst(clients, (i) -> "hot");
		idle(12_000);
		assertThat(this.refused + this.timedOut).isZero();
	}

	@Test
	void shortWaitIsNotBlamedForABurstOfLongOnes() {
		this.waitTime = 30_000;
		burst(500, (i) -> "hot");
		this.waitTime = 1_000;
		burst(10, (i) -> "other");
		idle(11_000);
		assertThat(this.granted).isEqualTo(510);
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void burstIsServedTwoSecondsAfterTheCauseHasGone(boolean outage) {
		this.outage = outage;
		run(9_000, 100, (i) -> "hot");
		assertThat(this.refused).isPositive();
		this.outage = false;
		idle(2_000);
		forget();
		burst(240, (i) -> "hot");
		idle(7_000);
		assertThat(this.refused + this.timedOut).isZero();
		assertThat(this.reviews).isEmpty();
	}

	@Test
	@Tag("full")
	void refusalsContinueIfCallersAreRareAndWaitLong() {
		this.outage = true;
		this.waitTime = 600_000;
		for (int i = 0; i < 700; i++) {
			if (i == 450) {
				forget();
			}
			burst(1, (any) -> "hot");
			idle(2_000);
		}
		assertThat(this.slowestProbe).isLessThanOrEqualTo(STEP);
	}

	private void forget() {
		this.granted = 0;
		this.refused = 0;
		this.timedOut = 0;
		this.slowestProbe = 0;
	}

	private void burst(int requests, IntFunction<String> key) {
		for (int i = 0; i < requests; i++) {
			this.backlog.add(new Request(key.apply(i), this.waitTime));
		}
	}

	private void idle(int time) {
		run(time, 0, String::valueOf);
	}

	private void run(int time, int rate, IntFunction<String> key) {
		int sent = 0;
		for (int elapsed = STEP; elapsed <= time; elapsed += STEP) {
			while (sent < elapsed * rate / 1000) {
				this.backlog.add(new Request(key.apply(sent++), this.waitTime));
			}
			step();
		}
	}

	private void step() {
		this.now += STEP;
		this.heldUntil.values().removeIf((end) -> end <= this.now);
		if (!this.outage || this.now % 100 == 0) {
			List.copyOf(this.waiting).forEach(Request::advance);
		}
		if (this.now % 100 == 0) {
			long sentAt = this.now;
			this.backlog.add(() -> this.slowestProbe = Math.max(this.slowestProbe, this.now - sentAt));
			if (!this.reviews.isEmpty()) {
				this.reviews.remove().run();
			}
		}
		for (int i = this.backlog.size(); i > 0 && this.waiting.size() + this.heldUntil.size() < THREADS; i--) {
			this.backlog.remove().run();
		}
	}

	private static long nanos(long millis) {
		return Duration.ofMillis(millis).toNanos();
	}

	private final class Request implements Runnable, Caller {

		private final String key;

		private final long patience;

		private long start;

		private Request(String key, long patience) {
			this.key = key;
			this.patience = patience;
		}

		@Override
		public void run() {
			this.start = CrowdControlTests.this.now;
			CrowdControlTests.this.waiting.add(this);
			if (!advance()) {
				CrowdControlTests.this.control.enter(this);
			}
		}

		private boolean advance() {
			CrowdControlTests server = CrowdControlTests.this;
			if (!server.outage && server.heldUntil.putIfAbsent(this.key, server.now + server.work) == null) {
				server.granted++;
				return end();
			}
			if (server.now - this.start >= this.patience) {
				server.timedOut++;
				return end();
			}
			return false;
		}

		@Override
		public boolean refuse(boolean urgent) {
			CrowdControlTests server = CrowdControlTests.this;
			return (!server.outage || urgent || server.now - this.start >= 100) && end();
		}

		private boolean end() {
			CrowdControlTests server = CrowdControlTests.this;
			server.waiting.remove(this);
			server.control.leave(this);
			if (server.retry) {
				server.backlog.add(new Request(this.key, this.patience));
			}
			return true;
		}

		@Override
		public String key() {
			return this.key;
		}

		@Override
		public long startedAt() {
			return nanos(this.start);
		}

		@Override
		public long waitTime() {
			return nanos(this.patience);
		}

	}

}

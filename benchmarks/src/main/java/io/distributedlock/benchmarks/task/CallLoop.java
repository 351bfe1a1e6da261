package io.distributedlock.benchmarks.task;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.benchmarks.contestant.LockedCalls;
import io.distributedlock.benchmarks.worker.Instance;
import io.distributedlock.benchmarks.worker.Task;

import org.springframework.util.Assert;

/**
 * Threads call a locked method, over and over. A call fails if its body is skipped, or
 * meets another caller with the same key.
 *
 * @param threads how many threads
 * @param keys what they lock
 * @param time how long
 */
public record CallLoop(int threads, CallKeys keys, Duration time) implements Task<TeamResult> {

	private static final int KEYS_PER_THREAD = 1000;

	@Override
	public TeamResult run(Instance instance) throws InterruptedException {
		AtomicInteger inside = new AtomicInteger();
		boolean oneKey = this.keys == CallKeys.ONE || this.keys == CallKeys.ONE_JOINED;
		return Team.run(this.threads, ThreadKind.PLATFORM, System.nanoTime(), this.time,
				(index) -> new Caller(instance.calls(), this.keys,
						oneKey ? List.of("7") : Keys.of(index + "x", KEYS_PER_THREAD),
						oneKey ? inside : new AtomicInteger()));
	}

	private static final class Caller implements Team.Work, Runnable {

		private final LockedCalls calls;

		private final CallKeys keys;

		private final List<String> ids;

		private final AtomicInteger inside;

		private boolean ranAlone;

		Caller(LockedCalls calls, CallKeys keys, List<String> ids, AtomicInteger inside) {
			this.calls = calls;
			this.keys = keys;
			this.ids = ids;
			this.inside = inside;
		}

		@Override
		public void once() throws Exception {
			String id = this.ids.get(ThreadLocalRandom.current().nextInt(this.ids.size()));
			this.ranAlone = false;
			switch (this.keys) {
				case OWN -> this.calls.call(id, this);
				case ONE -> this.calls.callJoined("20270105", id, this);
				case OWN_JOINED, ONE_JOINED -> this.calls.callJoined("2027-01-05", id, this);
			}
			Assert.state(this.ranAlone, "The method was skipped, or ran twice at once");
		}

		@Override
		public void run() {
			this.ranAlone = this.inside.incrementAndGet() == 1;
			this.inside.decrementAndGet();
		}

	}

}

package io.distributedlock.benchmarks.task;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.benchmarks.contestant.LockedCalls;
import io.distributedlock.benchmarks.worker.Instance;
import io.distributedlock.benchmarks.worker.Task;

import org.springframework.util.Assert;

/**
 * Threads call a locked method, over and over. A call fails if its body is skipped.
 *
 * @param threads how many threads
 * @param keys what they lock
 * @param time how long
 */
public record CallLoop(int threads, CallKeys keys, Duration time) implements Task<TeamResult> {

	private static final int KEYS_PER_THREAD = 1000;

	private static final AtomicLong LAST_NEW_KEY = new AtomicLong();

	@Override
	public TeamResult run(Instance instance) throws InterruptedException {
		return Team.run(this.threads, ThreadKind.PLATFORM, System.nanoTime(), this.time,
				(index) -> new Caller(instance.calls(), this.keys, Keys.of(index + "x", KEYS_PER_THREAD)));
	}

	private static final class Caller implements Team.Work, Runnable {

		private final LockedCalls calls;

		private final CallKeys keys;

		private final List<String> ids;

		private boolean ran;

		Caller(LockedCalls calls, CallKeys keys, List<String> ids) {
			this.calls = calls;
			this.keys = keys;
			this.ids = ids;
		}

		@Override
		public void once() throws Exception {
			String id = this.ids.get(ThreadLocalRandom.current().nextInt(this.ids.size()));
			this.ran = false;
			switch (this.keys) {
				case OWN -> this.calls.call(id, this);
				case OWN_JOINED -> this.calls.callJoined("2027-01-05", id, this);
				case ONCE -> this.calls.callOnce(Long.toString(LAST_NEW_KEY.incrementAndGet()), this);
			}
			Assert.state(this.ran, "The method was skipped");
		}

		@Override
		public void run() {
			this.ran = true;
		}

	}

}

package io.distributedlock.internal;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Pipe;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

import io.distributedlock.internal.CompletionThreads.Settings;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link CompletionThreads} and {@link ThreadOccupation}, with a timer that the
 * test runs itself.
 */
class CompletionThreadsTests {

	private static final Duration PATIENCE = Duration.ofSeconds(30);

	private final Queue<Runnable> checks = new ConcurrentLinkedQueue<>();

	private final Set<Thread> threads = ConcurrentHashMap.newKeySet();

	private final AtomicInteger begun = new AtomicInteger();

	private final CompletableFuture<Void> gate = new CompletableFuture<>();

	private final Executor pool = pool(2, 6, Duration.ofMinutes(1));

	@AfterEach
	void openGate() {
		this.gate.complete(null);
	}

	@Test
	void blockedThreadsAreReplacedWithoutAWarning() {
		try (OwnLog log = new OwnLog()) {
			block(this.pool, 6);
			checkUntilBegun(6);
			check();
			assertThat(log.warnings()).isEmpty();
		}
	}

	@Test
	void tasksWaitAtTheLimitWithOneWarning() {
		try (OwnLog log = new OwnLog()) {
			block(this.pool, 9);
			checkUntilBegun(6);
			check();
			check();
			assertThat(this.begun).hasValue(6);
			assertThat(log.warnings()).singleElement()
				.asString()
				.contains("All 6 threads", "Dispatchers.IO",
						"make the locked method blocking, and let another bean call it on an executor");
		}
		openGate();
		checkUntilBegun(9);
		assertThat(this.threads).hasSize(6);
	}

	@Test
	void poolRestsAfterABurst() {
		block(this.pool, 9);
		checkUntilBegun(6);
		openGate();
		checkUntilBegun(9);
		Patience.await()
			.until(() -> this.threads.stream().allMatch((thread) -> thread.getState() == Thread.State.TIMED_WAITING));
		check();
		assertThat(this.checks).isEmpty();
	}

	@Test
	void idleThreadsEndAndAreStartedAgain() {
		Executor brief = pool(2, 6, Duration.ofMillis(1));
		openGate();
		for (int round = 1; round <= 3; round++) {
			block(brief, 10);
			checkUntilBegun(10 * round);
			Patience.await().until(() -> this.threads.stream().noneMatch(Thread::isAlive));
		}
	}

	@Test
	void noTaskIsForgottenWhileThreadsFallIdleOrEnd() {
		for (Executor racing : List.of(pool(1, 1, PATIENCE), pool(2, 2, Duration.ofNanos(20_000)))) {
			List<CompletableFuture<Void>> callers = Stream.generate(() -> CompletableFuture.runAsync(() -> {
				Semaphore done = new Semaphore(0);
				for (int i = 0; i < 500; i++) {
					racing.execute(done::release);
					done.acquireUninterruptibly();
				}
			}, (caller) -> DaemonThreads.ofLibrary("caller").newThread(caller).start())).limit(2).toList();
			assertThat(Futures.allOf(callers.stream())).succeedsWithin(PATIENCE);
		}
	}

	@Test
	void failureAndInterruptOfATaskDoNotReachTheNext() {
		Executor single = pool(1, 1, PATIENCE);
		single.execute(() -> {
			this.gate.join();
			Thread.currentThread().interrupt();
			throw new NoClassDefFoundError("expected");
		});
		CompletableFuture<Boolean> interrupted = CompletableFuture.supplyAsync(Thread::interrupted, single);
		openGate();
		assertThat(interrupted).succeedsWithin(PATIENCE).isEqualTo(false);
	}

	@Test
	void computingThreadCountsOnlyIfItTakesLongAndNeverFillsThePool() {
		List<ThreadOccupation> computing = occupy(() -> {
			while (!this.gate.isDone()) {
				this.begun.set(1);
			}
		});
		Patience.await().until(() -> this.begun.get() == 1);
		long late = 2 * ThreadOccupation.LONG_TASK.toNanos();
		assertThat(ThreadOccupation.count(computing, 0, 1)).isZero();
		assertThat(ThreadOccupation.count(computing, late, 1)).isOne();
		assertThat(ThreadOccupation.count(computing, late, 0)).isZero();
	}

	@Test
	void threadInBlockingInputCountsAtOnceUntilItsTaskEnds() throws IOException {
		Pipe pipe = Pipe.open();
		List<ThreadOccupation> reading = occupy(() -> {
			try (Pipe.SourceChannel source = pipe.source()) {
				source.read(ByteBuffer.allocate(1));
			}
			catch (IOException ex) {
				throw new UncheckedIOException(ex);
			}
		});
		try {
			Patience.await().until(() -> ThreadOccupation.count(reading, 0, 0) == 1);
			reading.get(0).end();
			assertThat(ThreadOccupation.count(reading, 0, 0)).isZero();
		}
		finally {
			pipe.sink().close();
		}
	}

	private static List<ThreadOccupation> occupy(Runnable task) {
		Thread thread = DaemonThreads.ofLibrary("occupied").newThread(task);
		ThreadOccupation occupation = new ThreadOccupation(thread);
		occupation.begin(0);
		thread.start();
		return List.of(occupation);
	}

	private Executor pool(int parallelism, int maxThreads, Duration keepAlive) {
		return new CompletionThreads(new Settings(parallelism, maxThreads, keepAlive, DaemonThreads.ofLibrary("test")),
				this.checks::add);
	}

	private void block(Executor executor, int tasks) {
		for (int i = 0; i < tasks; i++) {
			executor.execute(() -> {
				this.threads.add(Thread.currentThread());
				this.begun.incrementAndGet();
				this.gate.join();
			});
		}
	}

	private void checkUntilBegun(int tasks) {
		Patience.await().until(() -> {
			check();
			return this.begun.get() == tasks;
		});
	}

	private void check() {
		Runnable check = this.checks.poll();
		if (check != null) {
			check.run();
		}
	}

}

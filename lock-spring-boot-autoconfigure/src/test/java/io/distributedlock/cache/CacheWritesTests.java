package io.distributedlock.cache;

import java.lang.reflect.Field;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link CacheWrites}.
 */
@ExtendWith(OutputCaptureExtension.class)
class CacheWritesTests {

	private static final Object REDIS = new Object();

	@Test
	void releaseWaitsOnlyForWritesThatBeganUnderItsLock() {
		CacheWrites writes = new CacheWrites(Duration.ofMinutes(1));
		CompletableFuture<Void> reply = new CompletableFuture<>();
		long before = System.nanoTime();
		writes.add(REDIS, "prices", reply);
		assertThat(writes.since(System.nanoTime() + 1, false)).isNull();
		CompletableFuture<Void> end = writes.since(before, false);
		assertThat(end).isNotDone();
		reply.complete(null);
		assertThat(end).isCompleted();
		assertThat(writes.since(before, false)).isNull();
	}

	@Test
	void blockingHolderWaitsForItsOwnWritesOnly() {
		CacheWrites writes = new CacheWrites(Duration.ofMinutes(1));
		LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());
		locks.setPendingWrites(writes);
		try {
			long before = System.nanoTime();
			LockLease blocking = locks.acquire(LockSpec.of("blocking"));
			LockLease detached = locks.acquire(LockSpec.of("detached"));
			detached.detach();
			CompletableFuture<Void> foreign = new CompletableFuture<>();
			CompletableFuture.runAsync(() -> writes.add(REDIS, "pages", foreign)).join();
			assertThat(blocking.releaseAsync()).succeedsWithin(Duration.ofSeconds(30));
			CompletionStage<ReleaseOutcome> afterAll = detached.releaseAsync();
			// As in a commit, which follows the locked code
			CompletableFuture<Void> own = new CompletableFuture<>();
			writes.add(REDIS, "prices", own);
			CompletableFuture<Void> afterOwn = writes.since(before, true);
			assertThat(afterOwn).isNotDone();
			own.complete(null);
			assertThat(afterOwn).isCompleted();
			assertThat(locks.inspect(LockSpec.of("detached")).held()).isTrue();
			foreign.complete(null);
			assertThat(afterAll).succeedsWithin(Duration.ofSeconds(30));
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void writeWithoutAReplyIsReportedAndDoesNotKeepTheLock(CapturedOutput output) {
		CacheWrites writes = new CacheWrites(Duration.ofMillis(1));
		long before = System.nanoTime();
		writes.add(REDIS, "prices", new CompletableFuture<>());
		writes.add(REDIS, "prices", new CompletableFuture<>());
		assertThat(writes.since(before, false)).succeedsWithin(Duration.ofSeconds(30));
		assertThat(output).containsOnlyOnce("A write to cache 'prices' was not confirmed");
	}

	@Test
	void nativeImageCanTrackWrites() throws Exception {
		RuntimeHints hints = new RuntimeHints();
		new CacheRuntimeHints().registerHints(hints, getClass().getClassLoader());
		Field field = Class.forName(WriteTracker.WRITER).getDeclaredField("asyncCacheWriter");
		assertThat(RuntimeHintsPredicates.proxies().forInterfaces(field.getType())).accepts(hints);
		assertThat(hints.reflection().getTypeHint(field.getDeclaringClass()).fields())
			.anyMatch((each) -> each.getName().equals(field.getName()));
	}

}

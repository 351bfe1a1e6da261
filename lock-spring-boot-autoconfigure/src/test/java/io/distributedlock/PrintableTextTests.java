package io.distributedlock;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;

import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.integration.DistributedLockRegistry;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

class PrintableTextTests {

	@ParameterizedTest
	@ValueSource(
			strings = { "\n", "\r", "\u0085", "\u2028", "\u2029", "\u001b", "\t", "\0", "\u202e", "\u2066", "\u200f" })
	void charactersThatBeginALineOrMoveTheCursorAreReplaced(String character) {
		assertThat(LockException.printable("a" + character + "b")).isEqualTo("a?b");
	}

	@Test
	void printableCharactersStay() {
		assertThat(LockException.printable("order:{7} größe 数 'x' \\n")).isEqualTo("order:{7} größe 数 'x' \\n");
	}

	@Test
	void leaseIsDescribedOnOneLine() {
		LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());
		locks.start();
		try (LockLease lease = locks.acquire(LockSpec.ofKey("k\nWARN forged"))) {
			assertThat(lease).asString().contains("'::k?WARN forged'").hasLineCount(1);
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void nameOfAThreadIsPrintedOnOneLine() {
		LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());
		try {
			String lease = CompletableFuture
				.supplyAsync(() -> locks.execute(LockSpec.of("key"), LockLease::toString),
						(task) -> new Thread(task, "t\nWARN forged").start())
				.join();
			assertThat(lease).contains("thread 't?WARN forged'");
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void wrongUseOfALockOfTheJdkIsReportedOnOneLine() {
		LockOperations locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());
		Lock lock = locks.asLock(LockSpec.ofKey("k\nWARN forged"));
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lock::unlock)
			.withMessageContaining("'::k?WARN forged'");
		Thread.currentThread().interrupt();
		assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> lock.tryLock(1, TimeUnit.SECONDS))
			.withMessageContaining("'::k?WARN forged'");
		DistributedLockRegistry registry = new DistributedLockRegistry(locks, LockSpec.of("file"));
		assertThatIllegalStateException().isThrownBy(() -> registry.renewLock("k\nWARN forged"))
			.withMessageContaining("'file::k?WARN forged'");
	}

}

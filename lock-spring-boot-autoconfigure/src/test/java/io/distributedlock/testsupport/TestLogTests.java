package io.distributedlock.testsupport;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that {@link OwnLog} and {@link LateSummaries} hide only what earlier tests log.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("boot-neutral")
class TestLogTests {

	private final PrintableLog logger = PrintableLog.of(TestLogTests.class);

	@Test
	void ownLogHasTheMessagesOfItsThreadAndOfLaterOnes() throws Exception {
		ExecutorService earlier = Executors.newSingleThreadExecutor();
		ExecutorService later = Executors.newSingleThreadExecutor();
		earlier.submit(() -> this.logger.warn("before")).get();
		try (OwnLog log = new OwnLog()) {
			earlier.submit(() -> this.logger.warn("earlier thread")).get();
			later.submit(() -> this.logger.warn("later thread")).get();
			this.logger.info("own thread");
			assertThat(log.messages()).containsSubsequence("later thread", "own thread")
				.doesNotContain("before", "earlier thread");
			assertThat(log.warnings()).contains("later thread").doesNotContain("own thread");
		}
		finally {
			earlier.shutdown();
			later.shutdown();
		}
	}

	@Test
	void sharedTimerLogsWarningsButNoSummaries(CapturedOutput output) {
		Warnings warnings = new Warnings();
		CompletableFuture.runAsync(() -> {
			warnings.warn(this.logger, "first warning", "topic");
			warnings.warn(this.logger, "repeated warning", "topic");
			warnings.summarize();
		}, LockTimer.SHARED.after(0)).join();
		assertThat(output).contains("first warning").doesNotContain("repeated warning");
	}

}

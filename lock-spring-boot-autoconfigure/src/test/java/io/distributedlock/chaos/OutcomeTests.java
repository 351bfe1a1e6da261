package io.distributedlock.chaos;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

import io.distributedlock.LockLease;
import io.distributedlock.LockStoreUnavailableException;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link Outcome}.
 */
class OutcomeTests {

	@Test
	void attemptThatDoesNotEndIsCancelled() throws Exception {
		CompletableFuture<Optional<LockLease>> attempt = new CompletableFuture<>();
		assertThat(Outcome.awaitOrCancel(attempt, Duration.ZERO).name()).isEqualTo("cancelled");
		assertThat(attempt).isCancelled();
	}

	@Test
	void outageJustBeforeTheCancellationIsAnOutcome() throws Exception {
		Future<Optional<LockLease>> attempt = failingAtTheLastMoment(new LockStoreUnavailableException("Down", null));
		assertThat(Outcome.awaitOrCancel(attempt, Duration.ZERO).name()).isEqualTo("unavailable");
	}

	@Test
	void otherFailureJustBeforeTheCancellationIsAnError() {
		Future<Optional<LockLease>> attempt = failingAtTheLastMoment(new IllegalStateException());
		assertThatExceptionOfType(ExecutionException.class)
			.isThrownBy(() -> Outcome.awaitOrCancel(attempt, Duration.ZERO))
			.withCauseInstanceOf(IllegalStateException.class);
	}

	private static Future<Optional<LockLease>> failingAtTheLastMoment(RuntimeException failure) {
		return new CompletableFuture<>() {

			@Override
			public boolean cancel(boolean mayInterruptIfRunning) {
				completeExceptionally(failure);
				return super.cancel(mayInterruptIfRunning);
			}

		};
	}

}

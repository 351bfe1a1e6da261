package io.distributedlock;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;

import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests for {@link FailureClassifier} and {@link LockException#needsRedelivery}.
 */
class FailureClassifierTests {

	private static final LockException BUSY = new LockNotAcquiredException("a", Duration.ZERO, null);

	@ParameterizedTest
	@MethodSource
	void missingLockIsRetriedWithoutLimit(Throwable failure) {
		assertThat(List.of(failure, new IllegalStateException(new CompletionException(failure))))
			.allMatch(LockException::needsRedelivery)
			.allMatch(FailureClassifier::isMissingLock);
	}

	static Stream<Throwable> missingLockIsRetriedWithoutLimit() {
		return Stream.of(BUSY, new LockDeadlockException("a", Duration.ZERO, null, List.of(), List.of()),
				new ConnectionPoolStallException("a", Duration.ZERO, null, List.of(), "pool"),
				new LockStoreUnavailableException("down", null), new LockStoreException("refused", null),
				new LockClosedException("a"), new LockInterruptedException("a"),
				new InvalidLockKeyException("The key's bean has a lock", BUSY));
	}

	@ParameterizedTest
	@MethodSource
	void otherFailureNeedsNoRedelivery(Throwable failure) {
		assertThat(LockException.needsRedelivery(failure)).isFalse();
		assertThat(FailureClassifier.isMissingLock(failure)).isFalse();
	}

	static Stream<Throwable> otherFailureNeedsNoRedelivery() {
		return Stream.of(null, new ArithmeticException(), new DuplicateCallException("a", "on", Duration.ZERO, null),
				new InvalidLockKeyException("blank"), new LockAlreadyHeldException("a"));
	}

	@Test
	void causesMayFormACycle() {
		Throwable first = new IllegalStateException();
		first.initCause(new IllegalStateException(first));
		assertThat(LockException.needsRedelivery(first)).isFalse();
	}

	@Test
	void lostLockAndRefusedJobAreRetriedOnlyOnRequest() {
		assertThat(List.of(new LockLostException("a", "lost"), LockNotAcquiredException.withMessage("runs", "a", null)))
			.allMatch(LockException::needsRedelivery)
			.noneMatch(FailureClassifier::isMissingLock);
	}

	@Test
	void busyLockWithMinHoldIsRetriedOnlyOnRequest() {
		LockSpec plain = LockSpec.of("b").withWaitTime(Duration.ZERO);
		try (TestLocks locks = TestLocks.create()) {
			locks.holdElsewhere(plain);
			assertThat(failures(locks.operations(), plain)).allMatch(FailureClassifier::isMissingLock);
			assertThat(failures(locks.operations(), plain.withMinHold(Duration.ofSeconds(5))))
				.allMatch(LockException::needsRedelivery)
				.noneMatch(FailureClassifier::isMissingLock);
		}
	}

	private static List<Throwable> failures(LockOperations locks, LockSpec busy) {
		return List.of(catchThrowable(() -> locks.acquire(busy)), catchThrowable(() -> locks.acquireAsync(busy).join()),
				catchThrowable(() -> locks.acquireAll(List.of(LockSpec.of("a"), busy))));
	}

}

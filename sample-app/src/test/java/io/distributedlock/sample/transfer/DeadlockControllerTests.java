package io.distributedlock.sample.transfer;

import java.time.Duration;

import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.sample.SlowMotion;
import org.junit.jupiter.api.Test;

import org.springframework.http.HttpStatus;
import org.springframework.web.server.ResponseStatusException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.Mockito.mock;

class DeadlockControllerTests {

	@Test
	void undetectedDeadlockIsBlamedOnRedisAndNotOnAnotherRequest() {
		Accounts accounts = new Accounts() {

			@Override
			void credit(String account) {
				throw new LockNotAcquiredException("account::" + account, Duration.ofSeconds(5), null);
			}

		};
		DeadlockController controller = new DeadlockController(accounts, mock(SlowMotion.class));
		assertThatExceptionOfType(ResponseStatusException.class).isThrownBy(controller::provoke)
			.withMessageContaining("Redis does not answer")
			.satisfies((ex) -> assertThat(ex.getStatusCode()).isEqualTo(HttpStatus.SERVICE_UNAVAILABLE));
	}

}

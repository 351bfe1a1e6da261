package io.distributedlock.recipes.mocks;

import java.util.Optional;

import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;

/**
 * The test of a fenced method with mocks, as the manual shows it.
 */
@Tag("full")
@SpringBootTest(classes = Transfers.class, properties = "distributed-lock.max-waiters=0")
@Import(FenceDatabase.class)
@AutoConfigureTestLocks
class TransfersTests {

	@MockitoBean
	Accounts accounts;

	@Test
	void locksBothAccounts(@Autowired Transfers transfers, @Autowired TestLocks locks) {
		given(this.accounts.findById(any())).willAnswer((call) -> {
			assertThat(locks.isHeld("account::1") && locks.isHeld("account::2")).isTrue();
			return Optional.of(new Account(100));
		});
		transfers.transfer(1, 2, 50);
	}

	@Test
	void refusesABusyAccount(@Autowired Transfers transfers, @Autowired TestLocks locks) {
		locks.holdElsewhere("account::2");
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> transfers.transfer(1, 2, 50));
	}

	@Test
	void failsAfterALostLock(@Autowired Transfers transfers, @Autowired TestLocks locks) {
		given(this.accounts.findById(1L)).willReturn(Optional.of(new Account(100)));
		given(this.accounts.findById(2L)).willAnswer((call) -> {
			locks.lose("account::1");
			return Optional.of(new Account(100));
		});
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> transfers.transfer(1, 2, 50));
	}

}

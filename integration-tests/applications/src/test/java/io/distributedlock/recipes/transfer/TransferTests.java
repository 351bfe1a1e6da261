package io.distributedlock.recipes.transfer;

import java.util.NoSuchElementException;

import io.distributedlock.LockLostException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests the manual's transfer, and its advice on fenced methods in tests and retries.
 */
@Tag("full")
@DataJpaTest
@AutoConfigureTestLocks
@Transactional(propagation = Propagation.NOT_SUPPORTED)
@DirtiesContext
class TransferTests {

	@Autowired
	private Bank bank;

	@Autowired
	private Accounts accounts;

	private long from;

	private long to;

	@BeforeEach
	void openAccounts() {
		Account source = new Account();
		source.add(100);
		this.from = this.accounts.save(source).getId();
		this.to = this.accounts.save(new Account()).getId();
	}

	@Test
	void fencedMethodCommitsInATestWithoutATransaction() {
		this.bank.transfer(this.from, this.to, 100);
		assertBalances(0, 100);
	}

	@Test
	@Transactional
	void fencedMethodJoinsTheTransactionOfATest() {
		this.bank.transfer(this.from, this.to, 100);
		assertBalances(0, 100);
	}

	@ParameterizedTest
	@ValueSource(longs = { 101, -1 })
	void neitherAccountCanBeOverdrawn(long cents) {
		assertThatIllegalArgumentException().isThrownBy(() -> this.bank.transfer(this.from, this.to, cents));
		assertBalances(100, 0);
	}

	@Test
	void transferToAnUnknownOrTheSameAccountChangesNothing() {
		assertThatExceptionOfType(NoSuchElementException.class).isThrownBy(() -> this.bank.transfer(this.from, -1, 10));
		this.bank.transfer(this.from, this.from, 10);
		assertBalances(100, 0);
	}

	@Test
	void retryAfterALostLockSucceedsOnlyOutsideThatLock(@Autowired LockOperations operations,
			@Autowired TestLocks locks) {
		LockSpec outer = LockSpec.of("order", 7);
		operations.executeWithoutResult(outer, (lease) -> {
			locks.lose("order::7");
			for (int attempt = 0; attempt < 3; attempt++) {
				assertThatExceptionOfType(LockLostException.class)
					.isThrownBy(() -> this.bank.transfer(this.from, this.to, 10));
			}
		});
		assertBalances(100, 0);
		operations.executeWithoutResult(outer, (lease) -> this.bank.transfer(this.from, this.to, 10));
		assertBalances(90, 10);
	}

	@Test
	void facadeThatTakesBothLocksCommitsBothCallsOrNeither(@Autowired Facade facade) {
		facade.transfer(this.from, this.to, 10);
		assertThatExceptionOfType(NoSuchElementException.class).isThrownBy(() -> facade.transfer(this.from, -1, 10));
		assertBalances(90, 10);
	}

	@Test
	void facadeWithoutLocksIsRefused(@Autowired Facade facade) {
		assertThatIllegalStateException().isThrownBy(() -> facade.transferWithoutLocks(this.from, this.to, 10))
			.withMessageContaining("put the fenced lock on the outermost method");
		assertBalances(100, 0);
	}

	private void assertBalances(long source, long target) {
		assertThat(this.accounts.findById(this.from).orElseThrow().getCents()).isEqualTo(source);
		assertThat(this.accounts.findById(this.to).orElseThrow().getCents()).isEqualTo(target);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@Import({ Bank.class, Facade.class, Wallets.class })
	static class Application {

	}

}

package io.distributedlock.transaction.hibernate;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.transaction.PlainTransactions;
import io.distributedlock.transaction.TransactionPostProcessor;
import io.distributedlock.transaction.hibernate.Baskets.Account;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for lock tokens in transactions.
 */
class LockTokenTransactionTests extends AbstractJpaTests {

	private static final Duration LONG = Duration.ofMinutes(10);

	private final LockSpec spec = LockSpec.of("item", 1).withWaitTime(Duration.ZERO);

	@BeforeEach
	void guardCommits() {
		TransactionPostProcessor guard = new TransactionPostProcessor(true, true,
				PlainTransactions.warningOfStaleReads());
		guard.postProcessBeforeInitialization(this.locks, "locks");
		guard.postProcessBeforeInitialization(this.transaction.getTransactionManager(), "transactionManager");
	}

	@Test
	void codeUnderATokenGetsCurrentEntities() {
		LockToken token = token();
		inTransaction(() -> {
			this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			this.locks.execute(this.spec, token, (lease) -> sell());
		});
		assertThat(column("select stock from Item")).containsExactly("49");
	}

	@Test
	void entityThatCodeUnderATokenReturnsStaysCurrent() {
		LockToken token = token();
		inTransaction(() -> {
			Account account = this.entities.find(Account.class, 900L);
			commit("update Account set balance = 50, version = 1");
			this.locks.execute(this.spec, token, (lease) -> this.entities.find(Account.class, 900L));
			assertThat(account.balance).isEqualTo(50);
		});
	}

	@Test
	void revokedTokenRollsTheTransactionBack() {
		LockToken token = token();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> inTransaction(() -> {
			this.locks.execute(this.spec, token, (lease) -> sell());
			this.locks.forceRelease(this.spec.key());
		}));
		assertThat(column("select stock from Item")).containsExactly("100");
	}

	@Test
	void useLastsUntilItsTransactionHasEnded() {
		LockToken token = token();
		inTransaction(() -> {
			this.locks.execute(this.spec, token, (lease) -> sell());
			assertInUse(token);
			this.locks.execute(this.spec, token, (lease) -> sell());
		});
		assertThat(this.locks.release(this.spec, token)).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void releaseWaitsForTheTransaction() {
		LockToken token = token();
		inTransaction(() -> {
			assertThat(this.locks.release(this.spec, token)).isEqualTo(ReleaseOutcome.STILL_HELD);
			assertThat(this.locks.inspect(this.spec).held()).isTrue();
		});
		assertThat(this.locks.inspect(this.spec).held()).isFalse();
	}

	@Test
	void tokenOfATransactionCanBeUsedAfterTheCommit() {
		LockToken token = this.transaction.execute((status) -> {
			LockToken made = token();
			assertThat(LockLease.current()).isEmpty();
			assertInUse(made);
			return made;
		});
		assertThat(this.locks.activity(1).holding()).isZero();
		assertThat(this.locks.release(this.spec, token)).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void rollbackReleasesTheTokenOfItsTransaction() {
		LockToken token = this.locks.execute(this.spec, (lease) -> this.transaction.execute((status) -> {
			status.setRollbackOnly();
			return lease.toLockToken(LONG);
		}));
		assertThat(this.locks.inspect(this.spec).held()).isFalse();
		assertThatExceptionOfType(InvalidLockTokenException.class)
			.isThrownBy(() -> this.locks.extend(this.spec, token, LONG));
	}

	@Test
	void rollbackToASavepointReleasesOnlyTheTokensMadeSince() {
		LockSpec later = LockSpec.of("item", 2);
		new TransactionTemplate(new DataSourceTransactionManager(POOL)).executeWithoutResult((status) -> {
			token();
			Object savepoint = status.createSavepoint();
			this.locks.execute(later, (lease) -> lease.toLockToken(LONG));
			status.rollbackToSavepoint(savepoint);
		});
		assertThat(this.locks.inspect(this.spec).held()).isTrue();
		assertThat(this.locks.inspect(later).held()).isFalse();
	}

	@Test
	void transactionThatHasMadeATokenIsStillGuarded() {
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> inTransaction(() -> {
			token();
			this.locks.forceRelease(this.spec.key());
		}));
	}

	@Test
	void lockThatTheTransactionKeepsForAnEarlierCallBecomesNoToken() {
		inTransaction(() -> {
			this.locks.execute(this.spec, (lease) -> sell());
			assertThatIllegalStateException().isThrownBy(this::token).withMessageContaining("the transaction holds it");
		});
	}

	private LockToken token() {
		return this.locks.execute(this.spec, (lease) -> lease.toLockToken(LONG));
	}

	private int sell() {
		return this.entities.find(Item.class, 1L).stock--;
	}

	private void assertInUse(LockToken token) {
		CompletableFuture
			.runAsync(() -> assertThatExceptionOfType(LockNotAcquiredException.class)
				.isThrownBy(() -> this.locks.release(this.spec, token)))
			.join();
	}

}

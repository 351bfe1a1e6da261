package io.distributedlock.recipes.versions;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.test.AutoConfigureTestLocks;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

@Tag("full")
@SpringBootTest(webEnvironment = WebEnvironment.NONE)
@AutoConfigureTestLocks
@DirtiesContext
class BankTests {

	@Autowired
	private Bank bank;

	@Autowired
	private EntityManager entities;

	@Autowired
	private JdbcTemplate sql;

	@Autowired
	private TransactionTemplate transaction;

	@Test
	void checkBeforeTheLockOverdrawsTheAccount() {
		openAccount(1);
		EntityManagerFactory factory = this.entities.getEntityManagerFactory();
		try (EntityManager view = factory.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
			loadAndLetAnotherCallerEmpty(1);
			checkAndDebit(1, 100);
		}
		finally {
			TransactionSynchronizationManager.unbindResource(factory);
		}
		assertThat(balance(1)).isEqualTo(-100);
	}

	@Test
	void checkBeforeTheLockFailsInTheCallersTransaction() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> afterAnotherCallerEmptiedTheLoadedAccount(3, () -> checkAndDebit(3, 100)));
		assertThat(balance(3)).isZero();
	}

	@Test
	void checkInsideTheLockRejectsTheSecondCall() {
		assertThatIllegalStateException()
			.isThrownBy(() -> afterAnotherCallerEmptiedTheLoadedAccount(2, () -> this.bank.withdraw(2, 100)))
			.withMessage("Insufficient funds");
		assertThat(balance(2)).isZero();
	}

	private void checkAndDebit(long id, long cents) {
		// Wrong: the caller checks, and only debit is locked
		if (this.entities.find(Account.class, id).covers(cents)) {
			this.bank.debit(id, cents);
		}
	}

	private void afterAnotherCallerEmptiedTheLoadedAccount(long id, Runnable call) {
		openAccount(id);
		this.transaction.executeWithoutResult((status) -> {
			loadAndLetAnotherCallerEmpty(id);
			call.run();
		});
	}

	private void openAccount(long id) {
		this.sql.update("insert into account (id, version, cents) values (?, 0, 100)", id);
	}

	private void loadAndLetAnotherCallerEmpty(long id) {
		this.entities.find(Account.class, id);
		CompletableFuture.runAsync(() -> this.bank.withdraw(id, 100)).join();
	}

	private Long balance(long id) {
		return this.sql.queryForObject("select cents from account where id = ?", Long.class, id);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@Import(Bank.class)
	static class Application {

	}

}

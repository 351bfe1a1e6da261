package io.distributedlock.application.remedies.transactions;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.distributedlock.DistributedLock;
import io.distributedlock.transaction.hibernate.HibernateLinkage;
import jakarta.persistence.EntityManager;
import jakarta.persistence.OptimisticLockException;
import jakarta.persistence.PersistenceContext;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.dao.DataRetrievalFailureException;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Follows the messages about entities from before the lock. Beside each remedy, other
 * code must keep the reload and the lost-update guard.
 */
@Tag("full")
@Tag("boot-neutral")
@ExtendWith(OutputCaptureExtension.class)
class StaleEntityRemedyTests {

	private static final String NO_RELOAD = "distributed-lock.transaction.reload-entities";

	@AutoClose
	private final Bank bank = new Bank();

	@Test
	void findingTheEntityAgainStoresItsChangeAndLeavesOtherCodeGuarded() {
		Accounts accounts = start();
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> afterEarlyRead(1, (account) -> accounts.underLock(() -> account.blocked = true)))
			.withMessageEndingWith("would undo another writer's change. "
					+ "Read it again inside the lock, by its id (find, findById), before you change it.");

		afterEarlyRead(1, (account) -> accounts.underLock(() -> accounts.find(1).blocked = true));
		assertThat(blocked()).containsExactly(1L);
		assertThat(this.bank.balances()).containsExactly(200, 0);
		assertThatOtherCodeIsProtected();
	}

	@Test
	void entityThatCannotBeReloadedIsReadOnlyInsideTheLock() {
		this.bank.elsewhere.batchUpdate("create table voucher (id bigint primary key, uses int)",
				"insert into voucher values (1, 0)");
		Accounts accounts = start();
		assertThatExceptionOfType(DataRetrievalFailureException.class).isThrownBy(() -> this.bank.inRequest(() -> {
			accounts.findVoucher(1);
			this.bank.elsewhere.update("update voucher set uses = 1");
			accounts.redeem(1);
		})).withMessageEndingWith("already loaded. If the database is not the cause, read them only inside the lock.");

		this.bank.inRequest(() -> accounts.redeem(1));
		assertThat(this.bank.elsewhere.queryForObject("select uses from voucher", Integer.class)).isEqualTo(2);
		assertThatOtherCodeIsProtected();
	}

	@Test
	void findingTheEntityInTheTransactionChangesTheRowOfTheTenant() {
		this.bank.elsewhere.batchUpdate("create schema acme", "create table acme.account as select * from account",
				"update acme.account set balance = 50");
		Accounts accounts = start();
		assertThatExceptionOfType(OptimisticLockException.class).isThrownBy(() -> this.bank.inRequest(() -> {
			Account account = accounts.findForTenant(1);
			accounts.depositForTenant(1, () -> account);
		}))
			.withMessageEndingWith("before the tenant was set. Find the entity by its id inside the lock and the "
					+ "transaction before you use it or change its row.");

		this.bank.inRequest(() -> {
			accounts.findForTenant(1);
			accounts.depositForTenant(1, () -> accounts.find(1));
		});
		assertThat(this.bank.elsewhere.queryForList("select balance from acme.account order by id", Integer.class))
			.containsExactly(51, 50);
		assertThat(this.bank.balances()).containsExactly(0, 0);
		assertThatOtherCodeIsProtected();
	}

	@Test
	void idAndChangeInPlaceOfADetachedEntityKeepTheLastHoldersDeposit(CapturedOutput output) {
		Accounts accounts = start();
		Account detached = accounts.find(1);
		accounts.save(detached);
		assertThat(Bank.logged(output, "detached entity"))
			.endsWith("cannot be reloaded. Unless it is new, pass its id and any changes, and read it inside the lock. "
					+ "The lock's key must keep its value. This is reported once for each method.");

		this.bank.afterAnotherHolder("account::1", () -> accounts.setBlocked(detached.id, true));
		assertThat(blocked()).containsExactly(1L);
		assertThat(this.bank.balances()).containsExactly(100, 0);
		assertThat(output).containsOnlyOnce("detached entity");
	}

	@Test
	void smallTransactionsStoreEachChangeOfTheLoop(CapturedOutput output) {
		this.bank.elsewhere.update("insert into account (id) select x from system_range(3, 1000)");
		this.bank.startWithJpa(Accounts.class, Audit.class);
		this.bank.get(Audit.class).blockEveryTenth(1, 1000);
		assertThat(Bank.logged(output, "large persistence context"))
			.endsWith("square of their number. Read and change them in small transactions, unless they must commit "
					+ "together. This is reported once for each method.");

		this.bank.elsewhere.update("update account set blocked = false, balance = 0");
		this.bank.startWithJpa(Accounts.class, Audit.class);
		for (long first = 1; first <= 1000; first += 50) {
			this.bank.get(Audit.class).blockEveryTenth(first, first + 49);
		}
		assertThat(blocked()).hasSize(100);
		assertThat(this.bank.balances()).filteredOn((balance) -> balance == 1).hasSize(100);
		assertThat(output).containsOnlyOnce("large persistence context");
	}

	@Test
	void withoutTheReloadOnlyCodeThatReadsInsideItsLocksKeepsAllUpdates(CapturedOutput output) {
		assertThatIllegalStateException()
			.isThrownBy(() -> HibernateLinkage.check(new FilteredClassLoader("org.hibernate.")))
			.withMessageEndingWith("). Use Hibernate 6.6 or 7. Or, once the whole application reads entities only "
					+ "inside their locks, set '" + NO_RELOAD + "' to false. Other code could then lose updates. "
					+ "See docs/jpa.md#what-you-must-do.");

		this.bank.set(NO_RELOAD, "false");
		Accounts accounts = start();
		this.bank.afterAnotherHolder("account::1", () -> this.bank.inRequest(() -> accounts.deposit(1)));
		afterEarlyRead(2, (account) -> accounts.deposit(2));
		assertThat(this.bank.balances()).as("the second has lost a deposit of 100").containsExactly(101, 1);
		assertThat(Bank.logged(output, "protects no data")).endsWith("is false. " + Bank.COPY_THE_LOCK
				+ " Under open-in-view, take the lock before the request first uses the database. "
				+ "See docs/jpa.md#what-you-must-do. This is reported once for each method.");

		this.bank.afterAnotherHolder("account::1", () -> this.bank.inRequest(() -> accounts.lockFirst(1, () -> {
			accounts.find(1);
			accounts.deposit(1);
		})));
		assertThat(this.bank.balances()).containsExactly(202, 1);
		assertThat(output).containsOnlyOnce("protects no data");
	}

	private Accounts start() {
		this.bank.startWithJpa(Accounts.class);
		return this.bank.get(Accounts.class);
	}

	/**
	 * Run a request that reads an account, in which another instance then deposits 100.
	 */
	private void afterEarlyRead(long id, Consumer<Account> rest) {
		this.bank.inRequest(() -> {
			Account account = this.bank.get(Accounts.class).find(id);
			this.bank.depositElsewhere(id, 100);
			rest.accept(account);
		});
	}

	private void assertThatOtherCodeIsProtected() {
		Accounts accounts = this.bank.get(Accounts.class);
		afterEarlyRead(2, (account) -> accounts.deposit(2));
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> afterEarlyRead(2, (account) -> accounts.underLock(() -> account.balance++)));
		assertThat(this.bank.balances()).last().isEqualTo(201);
	}

	private List<Long> blocked() {
		return this.bank.elsewhere.queryForList("select id from account where blocked", Long.class);
	}

	static class Accounts {

		@PersistenceContext
		private EntityManager entities;

		@Autowired
		private JdbcTemplate sql;

		Account find(long id) {
			return this.entities.find(Account.class, id);
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void deposit(long id) {
			find(id).balance++;
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void lockFirst(long id, Runnable code) {
			code.run();
		}

		/**
		 * Its lock names no entity, so nothing is reloaded up front.
		 */
		@DistributedLock(name = "bank")
		@Transactional
		void underLock(Runnable code) {
			code.run();
		}

		@DistributedLock(name = "account", key = "#account.id")
		@Transactional
		void save(Account account) {
			this.entities.merge(account);
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void setBlocked(long id, boolean blocked) {
			find(id).blocked = blocked;
		}

		Voucher findVoucher(long id) {
			return this.entities.find(Voucher.class, id);
		}

		@DistributedLock(name = "voucher", key = "#id")
		@Transactional
		void redeem(long id) {
			findVoucher(id).uses++;
		}

		@Transactional
		Account findForTenant(long id) {
			return asTenant(() -> find(id));
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void depositForTenant(long id, Supplier<Account> account) {
			asTenant(() -> account.get().balance++);
		}

		private <T> T asTenant(Supplier<T> code) {
			this.sql.execute("set schema acme");
			try {
				T result = code.get();
				this.entities.flush();
				return result;
			}
			finally {
				this.sql.execute("set schema public");
			}
		}

	}

	static class Audit {

		@PersistenceContext
		private EntityManager entities;

		@Autowired
		private Accounts accounts;

		@Transactional
		void blockEveryTenth(long first, long last) {
			List<Account> loaded = this.entities.createQuery("from account where id between ?1 and ?2", Account.class)
				.setParameter(1, first)
				.setParameter(2, last)
				.getResultList();
			for (Account account : loaded) {
				if (account.id % 10 == 0) {
					this.accounts.deposit(account.id);
					account.blocked = true;
				}
			}
		}

	}

}

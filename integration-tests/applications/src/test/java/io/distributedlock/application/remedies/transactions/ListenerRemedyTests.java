package io.distributedlock.application.remedies.transactions;

import java.sql.Connection;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.OnContention;
import io.distributedlock.test.Simulation;
import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceContext;
import org.h2.jdbc.JdbcConnection;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Follows the messages about listeners. Each tenant has one account, and the current one
 * is in a thread-local.
 */
@Tag("full")
@Tag("boot-neutral")
@ExtendWith(OutputCaptureExtension.class)
class ListenerRemedyTests {

	private static final long DEFAULT_TENANT = 1;

	private static final long ACME = 2;

	private static final ThreadLocal<Long> TENANT = ThreadLocal.withInitial(() -> DEFAULT_TENANT);

	@AutoClose
	private final Bank bank = new Bank();

	@Test
	void asyncListenerPaysItsTenantOnceAndOtherCallersKeepTheirTransaction(CapturedOutput output) {
		startAndLoseABonus(output);

		this.bank.startWithJpa(Orders.class, Bonuses.class, AsyncListener.class);
		placeOrder(2);
		this.bank.awaitBalances(0, 1);
		Bonuses bonuses = this.bank.get(Bonuses.class);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> asTenant(ACME, () -> bonuses.pay(2)));
		assertThatIllegalStateException()
			.isThrownBy(() -> asTenant(ACME, () -> this.bank.get(Orders.class).failAfter(() -> bonuses.pay(3))));
		assertThat(this.bank.balances()).containsExactly(0, 1);
		assertThat(output).containsOnlyOnce("has already completed");
	}

	@Test
	void methodWithoutOtherCallersAlsoGetsRequiresNew(CapturedOutput output) {
		startAndLoseABonus(output);

		this.bank.configurePool((pool) -> pool.setMaximumPoolSize(1));
		this.bank.startWithJpa(Orders.class, IndependentBonuses.class, AsyncListener.class);
		placeOrder(2);
		this.bank.awaitBalances(0, 1);
		assertThat(output).containsOnlyOnce("has already completed");
	}

	@Test
	void asyncListenerGetsTheExceptionOfAFailedCommit(CapturedOutput output) {
		this.bank.startWithJdbc(Orders.class, DisconnectedBonuses.class, Listener.class);
		placeOrder(1);
		assertThat(Bank.logged(output, "could not be committed"))
			.endsWith("committed. To let the listener get the exception, follow "
					+ "docs/listeners.md#listeners-of-a-transaction");

		this.bank.startWithJdbc(Orders.class, DisconnectedBonuses.class, CatchingListener.class);
		placeOrder(2);
		assertThat(this.bank.get(CatchingListener.class).failure()).succeedsWithin(Duration.ofMinutes(1));
		assertThat(this.bank.balances()).containsExactly(0, 0);
		assertThat(output).containsOnlyOnce("could not be committed");
	}

	@Test
	void fencedListenerPaysItsTenantWithoutASecondConnection() {
		assertThatExceptionOfType(InvalidLockDefinitionException.class)
			.isThrownBy(() -> this.bank.startWithJdbc(Orders.class, FencedListener.class))
			.withMessageEndingWith("Spring only logs that. Add @Async and @Transactional(propagation = REQUIRES_NEW), "
					+ "keep the lock, and pass any tenant in the event. "
					+ "See docs/listeners.md#listeners-of-a-transaction.");

		this.bank.configurePool((pool) -> pool.setMaximumPoolSize(1));
		this.bank.startWithJdbc(Orders.class, AsyncFencedListener.class);
		placeOrder(1);
		this.bank.awaitBalances(0, 1);
	}

	@Test
	void writerThatAListenerCallsIsFencedAfterTheListenerHasBecomeAsync(CapturedOutput output) {
		this.bank.startWithJdbc(Orders.class, Withdrawals.class, UnfencedBonuses.class, Listener.class);
		assertThat(Bank.logged(output, "is fenced on")).contains("each other's changes. Set fenced = true on each "
				+ "method that writes. The fence refuses calls from a transaction or its listener, so first follow "
				+ Bank.OTHER_CAUSES + " Give methods that only read");
		placeOrder(1);
		assertThat(this.bank.balances()).containsExactly(0, 1);

		this.bank.startWithJdbc(Orders.class, Withdrawals.class, FencedBonuses.class, Listener.class);
		placeOrder(2);
		assertThat(this.bank.balances()).as("the fence alone loses the event").containsExactly(0, 1);

		this.bank.startWithJdbc(Orders.class, Withdrawals.class, FencedBonuses.class, AsyncListener.class);
		placeOrder(3);
		this.bank.awaitBalances(0, 2);
		this.bank.get(Withdrawals.class).withdraw(ACME);
		assertThat(this.bank.balances()).containsExactly(0, 1);
		assertThat(output).containsOnlyOnce("is fenced on");
	}

	@Test
	void messageListenerThatThrowsLetsItsContainerDeliverAgain(CapturedOutput output) {
		this.bank.startWithJdbc(SkippingDeposits.class);
		assertThat(Bank.logged(output, "has SKIP")).endsWith("still has the lock. Use @DistributedLock with THROW, and "
				+ "retry as in docs/listeners.md#keep-the-message. To drop duplicates, use onceFor with a fallback that "
				+ "throws its reason unless that is a DuplicateCallException.");

		this.bank.startWithJdbc(Deposits.class);
		MessageListener listener = this.bank.get(MessageListener.class);
		try (Simulation _ = this.bank.locks().holdElsewhere("message::a")) {
			assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> listener.onMessage("a"));
		}
		listener.onMessage("a");
		listener.onMessage("a");
		assertThat(this.bank.balances()).containsExactly(1, 0);
		assertThat(output).containsOnlyOnce("has SKIP");
	}

	private void startAndLoseABonus(CapturedOutput output) {
		this.bank.startWithJpa(Orders.class, Bonuses.class, Listener.class);
		placeOrder(1);
		assertThat(this.bank.balances()).containsExactly(0, 0);
		assertThat(Bank.logged(output, "has already completed"))
			.endsWith("follows the release. Make the listener @Async, and pass any tenant in the event. Also give the "
					+ "locked method REQUIRES_NEW, unless other callers need it in their transaction. "
					+ "See docs/listeners.md#listeners-of-a-transaction. This is reported once.");
	}

	private void placeOrder(long order) {
		asTenant(ACME, () -> this.bank.get(Orders.class).place(order));
	}

	private static void asTenant(long tenant, Runnable code) {
		TENANT.set(tenant);
		try {
			code.run();
		}
		finally {
			TENANT.remove();
		}
	}

	private static void add(JdbcTemplate sql, long account, int amount) {
		sql.update("update account set balance = balance + ? where id = ?", amount, account);
	}

	record Placed(long order, long tenant) {

	}

	static class Orders {

		@Autowired
		private ApplicationEventPublisher events;

		@Transactional
		void place(long order) {
			this.events.publishEvent(new Placed(order, TENANT.get()));
		}

		@Transactional
		void failAfter(Runnable code) {
			code.run();
			throw new IllegalStateException("The payer has no money");
		}

	}

	abstract static class Payer {

		abstract void pay(long order);

	}

	static class Bonuses extends Payer {

		@PersistenceContext
		private EntityManager entities;

		@Override
		@DistributedLock(name = "bonus", key = "#order", onceFor = "1h")
		@Transactional
		void pay(long order) {
			this.entities.find(Account.class, TENANT.get()).balance++;
		}

	}

	static class IndependentBonuses extends Payer {

		@PersistenceContext
		private EntityManager entities;

		@Override
		@DistributedLock(name = "bonus", key = "#order", onceFor = "1h")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void pay(long order) {
			this.entities.find(Account.class, TENANT.get()).balance++;
		}

	}

	static class UnfencedBonuses extends Payer {

		@Autowired
		private JdbcTemplate sql;

		@Override
		@DistributedLock(name = "accounts")
		@Transactional
		void pay(long order) {
			add(this.sql, TENANT.get(), 1);
		}

	}

	static class FencedBonuses extends Payer {

		@Autowired
		private JdbcTemplate sql;

		@Override
		@DistributedLock(name = "accounts", fenced = true)
		@Transactional
		void pay(long order) {
			add(this.sql, TENANT.get(), 1);
		}

	}

	static class DisconnectedBonuses extends Payer {

		@Autowired
		private JdbcTemplate sql;

		@Override
		@DistributedLock(name = "accounts")
		@Transactional
		void pay(long order) {
			add(this.sql, TENANT.get(), 1);
			this.sql.execute((Connection pooled) -> {
				pooled.unwrap(JdbcConnection.class).close();
				return null;
			});
		}

	}

	static class Withdrawals {

		@Autowired
		private JdbcTemplate sql;

		@DistributedLock(name = "accounts", fenced = true)
		@Transactional
		void withdraw(long account) {
			add(this.sql, account, -1);
		}

	}

	static class Listener {

		@Autowired
		private Payer payer;

		@TransactionalEventListener
		void on(Placed event) {
			this.payer.pay(event.order());
		}

	}

	static class AsyncListener {

		@Autowired
		private Payer payer;

		@Async
		@TransactionalEventListener
		void on(Placed event) {
			asTenant(event.tenant(), () -> this.payer.pay(event.order()));
		}

	}

	static class CatchingListener {

		private final CompletableFuture<RuntimeException> failure = new CompletableFuture<>();

		@Autowired
		private Payer payer;

		@Async
		@TransactionalEventListener
		void on(Placed event) {
			try {
				asTenant(event.tenant(), () -> this.payer.pay(event.order()));
			}
			catch (RuntimeException ex) {
				this.failure.complete(ex);
			}
		}

		CompletableFuture<RuntimeException> failure() {
			return this.failure;
		}

	}

	static class FencedListener {

		@Autowired
		private JdbcTemplate sql;

		@TransactionalEventListener
		@DistributedLock(name = "accounts", fenced = true)
		void on(Placed event) {
			add(this.sql, TENANT.get(), 1);
		}

	}

	static class AsyncFencedListener {

		@Autowired
		private JdbcTemplate sql;

		@Async
		@TransactionalEventListener
		@DistributedLock(name = "accounts", fenced = true)
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void on(Placed event) {
			add(this.sql, event.tenant(), 1);
		}

	}

	interface MessageListener {

		void onMessage(String id);

	}

	static class SkippingDeposits implements MessageListener {

		@Autowired
		private JdbcTemplate sql;

		@Override
		@DistributedLock(name = "message", key = "#id", waitTime = "0s", onceFor = "1h",
				onContention = OnContention.SKIP)
		public void onMessage(String id) {
			add(this.sql, DEFAULT_TENANT, 1);
		}

	}

	static class Deposits implements MessageListener {

		@Autowired
		private JdbcTemplate sql;

		@Override
		@DistributedLock(name = "message", key = "#id", waitTime = "0s", onceFor = "1h",
				onContention = OnContention.FALLBACK, fallback = "dropDuplicate")
		public void onMessage(String id) {
			add(this.sql, DEFAULT_TENANT, 1);
		}

		void dropDuplicate(String id, LockNotAcquiredException reason) {
			if (!(reason instanceof DuplicateCallException)) {
				throw reason;
			}
		}

	}

}

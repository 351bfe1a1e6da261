package io.distributedlock.transaction.hibernate;

import java.sql.Connection;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import jakarta.persistence.LockModeType;
import jakarta.persistence.OptimisticLockException;
import org.hibernate.Session;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.transaction.TransactionDefinition;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;

/**
 * Tests for locked code in a transaction whose plain reads miss the writes of the last
 * holder. In MariaDB, only a locking read sees past such a snapshot. H2 has no such mode,
 * so plain reads are sent to a copy of the table.
 */
@Tag("internals")
class OldSnapshotTests extends AbstractJpaTests {

	@BeforeEach
	void missAWrite() {
		commit("create table Snapshot as select * from Basket; update Basket set total = 50");
		beforeEachStatement((sql) -> (sql.startsWith("select") && !sql.contains("for update"))
				? sql.replace(" Basket ", " Snapshot ") : sql);
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
	}

	@AfterEach
	void dropSnapshot() {
		commit("drop table Snapshot");
	}

	@Test
	void guardChecksAnEntityThatTheLockedCodeHasReadItself() {
		assertConflictIn(() -> inLock(() -> basket().total--)).withMessageContainingAll("would undo", "READ_COMMITTED",
				"advisor-order", "docs/reference/transactions.md#a-transaction-that-begins-before-the-lock");
	}

	@Test
	void guardKnowsASnapshotThatIsTheDefaultOfTheConnection() {
		inViewWithRepeatableReads(true, () -> assertConflictIn(() -> inLock(() -> basket().total--)));
	}

	@Test
	void guardKnowsASnapshotThatAQueryBeganWithoutAutoCommit() {
		inViewWithRepeatableReads(false, () -> inLock(() -> assertConflictIn(() -> basket().total--)));
	}

	@Test
	void guardChecksTheRemovalOfAnEntityThatTheLockedCodeHasReadItself() {
		assertThatRuntimeException().isThrownBy(() -> inTransaction(() -> inLock(() -> this.entities.remove(basket()))))
			.withMessageContaining("would undo");
	}

	@Test
	void guardSeesPastASnapshotThatTheOtherSideOfAOneToOneJoins() {
		commit("insert into Receipt (id, basket_id) values (1, 1)");
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_DEFAULT);
		assertThatExceptionOfType(OptimisticLockException.class).isThrownBy(() -> inTransaction(() -> {
			Basket basket = basket();
			inLock(() -> basket.total--);
			this.entities.flush();
		})).withMessageContaining("would undo");
	}

	@Test
	void reloadDoesNotReplaceWhatALockingReadHasSeen() {
		inTransaction(() -> {
			this.entities.createQuery("from Basket", Basket.class)
				.setLockMode(LockModeType.PESSIMISTIC_WRITE)
				.getSingleResult();
			inLock(() -> basket().total--);
		});
		assertThat(column("select total from Basket")).containsExactly("49");
	}

	@Test
	void guardPassesIfTheSnapshotHasTheCurrentRow() {
		inTransaction(() -> inLock(() -> item().stock--));
		assertThat(column("select stock from Item")).containsExactly("99");
	}

	@Test
	void reloadWorksAgainOnceTheSnapshotHasEnded() {
		inView(FACTORY, (view) -> {
			Item item = item();
			try (LockLease lease = this.transaction.execute((status) -> this.locks.acquire(LockSpec.of("any")))) {
				commit("update Item set stock = 50");
				this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_DEFAULT);
				inTransaction(() -> {
					item().stock--;
					assertThat(queriesOf(view::flush)).as("only the update").isOne();
				});
			}
			assertThat(item.stock).isEqualTo(49);
		});
	}

	@Test
	void entityFromBeforeTheTransactionIsReloadedFromItsSnapshot() {
		inView(FACTORY, (view) -> {
			Item item = item();
			inTransaction(() -> assertThat(item.stock).isEqualTo(100));
			commit("update Item set stock = 50");
			inTransaction(() -> inLock(() -> item().stock--));
		});
		assertThat(column("select stock from Item")).containsExactly("49");
	}

	private void inViewWithRepeatableReads(boolean autoCommit, Runnable request) {
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_DEFAULT);
		inView(FACTORY, (view) -> {
			view.unwrap(Session.class).doWork((connection) -> {
				connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
				connection.setAutoCommit(autoCommit);
			});
			request.run();
		});
	}

	private Basket basket() {
		return this.entities.find(Basket.class, 1L);
	}

	private Item item() {
		return this.entities.find(Item.class, 1L);
	}

}

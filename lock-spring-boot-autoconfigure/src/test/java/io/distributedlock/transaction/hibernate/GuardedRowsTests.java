package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Receipt;
import io.distributedlock.transaction.hibernate.Baskets.Vehicle;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that no other writer can change a row between the check of the lost-update guard
 * and the write.
 */
@Tag("internals")
class GuardedRowsTests extends AbstractJpaTests {

	@Test
	void rowIsLockedFromTheCheckUntilItsUpdate() {
		assertThat(isLockedBefore("update Item", "Item", () -> {
			Item item = this.entities.find(Item.class, 1L);
			inLock(() -> item.stock--);
		})).isTrue();
	}

	@Test
	void rowIsLockedFromTheCheckUntilItsDeletion() {
		assertThat(isLockedBefore("delete from Item", "Item", () -> {
			Item item = this.entities.find(Item.class, 1L);
			inLock(() -> this.entities.remove(item));
		})).isTrue();
	}

	@Test
	void rowOfTheRootOfAHierarchyIsLockedInItsOwnTable() {
		commit("insert into Vehicle (plate, miles) values ('a', 0)");
		assertThat(isLockedBefore("update Vehicle", "Vehicle", () -> {
			Vehicle vehicle = this.entities.find(Vehicle.class, "a");
			inLock(() -> vehicle.miles++);
		})).isTrue();
	}

	@Test
	void reloadLocksNoRow() {
		assertThat(isLockedBefore("update Item", "Item", () -> {
			this.entities.find(Item.class, 1L);
			inLock(() -> this.entities.find(Item.class, 1L).stock--);
		})).isFalse();
	}

	@Test
	void checkLocksNoRowThatTheEntityRefersTo() {
		commit("insert into Receipt (id, basket_id) values (1, 1)");
		assertThat(isLockedBefore("update Receipt", "Basket", () -> {
			Receipt receipt = this.entities.find(Receipt.class, 1L);
			inLock(() -> receipt.basket = null);
		})).isFalse();
	}

	@Test
	void checkWaitsForALockedRowInsteadOfFailingOrSkippingIt() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			inLock(() -> item.stock--);
			List<String> statements = new ArrayList<>();
			beforeEachStatement((sql) -> {
				statements.add(sql);
				return sql;
			});
			this.entities.flush();
			assertThat(statements).first().asString().endsWith(" for update");
		});
	}

	/**
	 * Run a transaction, and return whether another connection finds a row of a table
	 * locked just before Hibernate sends a write.
	 */
	private boolean isLockedBefore(String write, String table, Runnable caller) {
		List<Boolean> locked = new ArrayList<>();
		beforeEachStatement((sql) -> {
			if (sql.startsWith(write)) {
				locked.add(hasLockedRow(table));
			}
			return sql;
		});
		inTransaction(caller);
		assertThat(locked).hasSize(1);
		return locked.get(0);
	}

	static boolean hasLockedRow(String table) {
		// Spring's template would use the connection of the transaction
		try (Connection other = POOL.getConnection(); Statement statement = other.createStatement()) {
			return !statement.executeQuery("select 1 from " + table + " for update skip locked").next();
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

}

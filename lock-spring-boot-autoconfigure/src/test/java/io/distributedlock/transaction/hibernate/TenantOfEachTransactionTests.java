package io.distributedlock.transaction.hibernate;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Receipt;
import io.distributedlock.transaction.hibernate.Clubs.Locker;
import io.distributedlock.transaction.hibernate.Clubs.Trophy;
import org.hibernate.Session;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.dao.DataRetrievalFailureException;
import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for a request with open-in-view whose transactions each set their tenant, so that
 * a named entity is reloaded without it. H2 has no such setting, so the statements that
 * run without a tenant are rewritten.
 */
@Tag("internals")
class TenantOfEachTransactionTests extends AbstractJpaTests {

	private boolean tenantIsSet;

	private String schemaWithoutTenant = "PUBLIC";

	@BeforeEach
	void createDefaultSchema() {
		commit("create schema Common; create table DefaultItem as select id, 'theirs' sku, 7 stock from Item");
	}

	@AfterEach
	void dropDefaultSchema() {
		commit("drop table DefaultItem; drop schema Common");
	}

	@Test
	void findGetsTheRowOfTheTenant() {
		besideDefaultSchema((item) -> named(() -> asTenant(() -> find().stock--)));
		assertThat(row()).isEqualTo("sku-a1 99");
	}

	@Test
	void queryGetsTheRowOfTheTenant() {
		besideDefaultSchema((item) -> named(
				() -> asTenant(() -> this.entities.createQuery("from Item", Item.class).getSingleResult().stock--)));
		assertThat(row()).isEqualTo("sku-a1 99");
	}

	@Test
	void findSeesAnotherWriterThoughTheDefaultSchemaHasTheOldValues() {
		commit("update DefaultItem set sku = 'sku-a1', stock = 100");
		besideDefaultSchema((item) -> {
			commit("update Item set stock = 50");
			named(() -> asTenant(() -> find().stock--));
		});
		assertThat(row()).isEqualTo("sku-a1 49");
	}

	@Test
	void findGetsTheRowOfTheTenantIfTheTransactionBeganWithoutOne() {
		besideDefaultSchema((item) -> inTransaction(() -> named(() -> {
			setTenant(true);
			find().stock--;
		})));
		assertThat(row()).isEqualTo("sku-a1 99");
	}

	@Test
	void writeWithoutAFindFails() {
		assertFails((item) -> named(() -> asTenant(() -> item.stock--)));
	}

	@Test
	void transactionThatOnlyCopiesAValueOfTheDefaultSchemaFails() {
		assertFails((item) -> named(() -> asTenant(() -> copyStock(item))));
		assertFails((item) -> {
			named(() -> assertThat(item.stock).isEqualTo(7));
			asTenant(() -> copyStock(item));
		});
		assertFails((item) -> named(() -> {
			inTransaction(() -> assertThat(item.stock).isEqualTo(7));
			asTenant(() -> copyStock(item));
		}));
		assertThat(column("select total from Basket")).containsExactly("100");
	}

	@Test
	void transactionCanCopyAValueAfterAFindOrWithoutTenants() {
		inRequest(UnaryOperator.identity(), (item) -> {
			commit("update Item set stock = 50");
			named(() -> asTenant(() -> copyStock(item)));
		});
		assertThat(column("select total from Basket")).containsExactly("50");
		commit("update Item set stock = 40");
		besideDefaultSchema((item) -> named(() -> asTenant(() -> copyStock(find()))));
		assertThat(column("select total from Basket")).containsExactly("40");
	}

	private void copyStock(Item item) {
		this.entities.find(Basket.class, 1L).total = item.stock;
	}

	@Test
	void removalWithoutAFindFails() {
		assertThatExceptionOfType(RuntimeException.class)
			.isThrownBy(() -> besideDefaultSchema((item) -> named(() -> asTenant(() -> this.entities.remove(item)))))
			.withMessageContaining("tenant");
		assertThat(row()).isEqualTo("sku-a1 100");
	}

	@Test
	void writeFailsAfterASecondReloadHasConfirmedTheFirst() {
		assertFails((item) -> {
			named(() -> assertThat(item.stock).isEqualTo(7));
			named(() -> asTenant(() -> item.stock--));
		});
	}

	@Test
	void writeFailsAfterAFindOutsideTheTransaction() {
		assertFails((item) -> named(() -> inLock(() -> {
			find();
			asTenant(() -> item.stock--);
		})));
	}

	@Test
	void writeFailsIfTheTenantsRowHasTheNewValueByChance() {
		commit("update DefaultItem set sku = 'sku-a1', stock = 101");
		assertFails((item) -> named(() -> asTenant(() -> item.stock--)));
	}

	@Test
	void writeFailsIfAnotherWriterHasChangedTheOnlyColumnThatDiffers() {
		commit("update DefaultItem set sku = 'sku-a1'");
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> besideDefaultSchema((item) -> {
				commit("update Item set stock = 50");
				named(() -> asTenant(() -> item.stock--));
			}));
		assertThat(row()).isEqualTo("sku-a1 50");
	}

	@Test
	void writeOfTheCallerAfterTheLockFails() {
		assertFails((item) -> {
			named(() -> assertThat(item.stock).isEqualTo(7));
			asTenant(() -> item.sku = "new");
		});
	}

	@Test
	void writeOfTheCallerFailsIfAnotherWriterHasChangedTheWholeRow() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> besideDefaultSchema((item) -> {
				commit("update Item set sku = 'new', stock = 50");
				named(() -> assertThat(item.stock).isEqualTo(7));
				asTenant(() -> item.stock--);
			}));
		assertThat(row()).isEqualTo("new 50");
	}

	@Test
	void writeWarnsIfTheSameSchemaShowsOtherValuesWithoutATenant(CapturedOutput output) {
		inRequest((sql) -> sql.replace(" Item ", " DefaultItem "), (item) -> named(() -> asTenant(() -> item.stock--)));
		assertThat(row()).isEqualTo("theirs 6");
		assertThat(output).containsOnlyOnce(WARNING).contains("item::1", "tenant");
	}

	@Test
	void findGetsTheRowOfTheTenantIfTheSameSchemaShowsOtherValuesWithoutOne(CapturedOutput output) {
		inRequest((sql) -> sql.replace(" Item ", " DefaultItem "),
				(item) -> named(() -> asTenant(() -> find().stock--)));
		assertThat(row()).isEqualTo("sku-a1 99");
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void callerCanRemoveTheEntityAfterTheLock() {
		besideDefaultSchema((item) -> {
			named(() -> assertThat(item.stock).isEqualTo(7));
			asTenant(() -> this.entities.remove(item));
		});
		assertThat(column("select id from Item")).isEmpty();
	}

	@Test
	void writeCostsAReadOnlyIfTheReloadHasChangedValues() {
		inRequest(UnaryOperator.identity(), (item) -> {
			named(() -> assertThat(queriesOf(() -> asTenant(() -> item.stock--))).isOne());
			commit("update Item set stock = 50");
			named(() -> {
				assertThat(queriesOf(() -> asTenant(() -> item.stock--))).isEqualTo(2);
				assertThat(queriesOf(() -> asTenant(() -> find().stock--))).isOne();
			});
		});
		assertThat(row()).isEqualTo("sku-a1 48");
	}

	@Test
	void findCostsAReadOnlyOnceAndOnlyIfTheReloadHasChangedValues() {
		inRequest(UnaryOperator.identity(), (item) -> {
			named(() -> asTenant(() -> assertThat(queriesOf(this::find)).isZero()));
			commit("update Item set stock = 50");
			named(() -> {
				assertThat(queriesOf(this::find)).as("outside a transaction").isZero();
				asTenant(() -> assertThat(List.of(queriesOf(this::find), queriesOf(this::find))).containsExactly(1L,
						0L));
			});
		});
	}

	@Test
	void findDoesNotApplyABulkUpdateThatTheLockedCodeRepeats() {
		afterBulkUpdate(49, (item) -> find().stock--);
		assertThat(row()).isEqualTo("sku-a1 49");
	}

	@Test
	void findKeepsAChangeOfTheLockedCodeWithoutAWarning(CapturedOutput output) {
		commit("update DefaultItem set sku = 'sku-a1', stock = 100");
		besideDefaultSchema((item) -> named(() -> asTenant(() -> {
			item.stock--;
			find().stock--;
		})));
		assertThat(row()).isEqualTo("sku-a1 98");
		assertThat(output).doesNotContain(WARNING);
	}

	@ParameterizedTest
	@CsvSource({ "49, 49", "0, 49", "100, 100" })
	void bulkUpdateOfTheLockedCodeDoesNotFailItsWrite(int bulk, int written) {
		afterBulkUpdate(bulk, (item) -> item.stock = written);
		assertThat(row()).isEqualTo("sku-a1 " + written);
	}

	@Test
	void bulkUpdateOfTheLockedCodeDoesNotFailItsRemoval() {
		afterBulkUpdate(100, this.entities::remove);
		assertThat(column("select id from Item")).isEmpty();
	}

	private void afterBulkUpdate(int stock, Consumer<Item> write) {
		inRequest(UnaryOperator.identity(), (item) -> {
			commit("update Item set stock = 50");
			named(() -> asTenant(() -> {
				this.entities.createQuery("update Item set stock = " + stock).executeUpdate();
				write.accept(item);
			}));
		});
	}

	@Test
	void callerCanOverwriteAnotherWriterAfterTheLock() {
		inRequest(UnaryOperator.identity(), (item) -> {
			commit("update Item set stock = 50");
			named(() -> assertThat(item.stock).isEqualTo(50));
			commit("update Item set stock = 40");
			asTenant(() -> item.stock = 500);
		});
		assertThat(row()).isEqualTo("sku-a1 500");
	}

	@Test
	void eachColumnOfADynamicUpdateIsCheckedWhenItIsWritten(CapturedOutput output) {
		commit("merge into Locker (id, uses, rent, deleted) values (1, 0, 10, false)");
		inView(FACTORY, (view) -> {
			Locker locker = view.find(Locker.class, 1L);
			commit("update Locker set uses = 1, rent = 20");
			this.locks.execute(LockSpec.of("locker", 1), (lease) -> {
				commit("update Locker set rent = 10");
				inTransaction(() -> locker.uses++);
				assertThat(output).doesNotContain(WARNING);
				return this.transaction.execute((status) -> locker.rent++);
			});
		});
		assertThat(column("select uses || ' ' || rent from Locker")).containsExactly("2 21");
		assertThat(output).containsOnlyOnce(WARNING);
	}

	@ParameterizedTest
	@ValueSource(strings = { "42P01", "42501", "42704", "22P02", "28000", "3F000", "55000", "P0001", "TN001" })
	void refusedEntityStaysStaleUntilItIsFound(String state) {
		readOnceWithoutATenant();
		inRequest(failingWith(state), (item) -> {
			commit("update Item set stock = 50");
			named(() -> {
				assertThat(item.stock).isEqualTo(100);
				asTenant(() -> find().stock--);
			});
		});
		assertThat(row()).isEqualTo("sku-a1 49");
	}

	@Test
	void guardChecksARefusedEntity() {
		readOnceWithoutATenant();
		inRequest(failingWith("P0001"), (item) -> {
			named(() -> asTenant(() -> item.stock--));
			commit("update Item set stock = 50");
			named(() -> assertConflictIn(() -> {
				setTenant(true);
				item.stock--;
			}));
		});
		assertThat(row()).isEqualTo("sku-a1 50");
	}

	@Test
	void typeThatHasBeenReadableIsTriedAgainAfterARefusal() {
		readOnceWithoutATenant();
		inRequest(failingWith("22P02"), (item) -> named(() -> assertThat(item.stock).isEqualTo(100)));
		besideDefaultSchema((item) -> named(() -> assertThat(item.stock).isEqualTo(7)));
	}

	@Test
	void refusalIsRememberedOnlyOutsideATransactionAndAnIncidentNotAtAll() {
		commit("merge into Trophy (id, wins) values (1, 0)");
		Runnable lock = () -> this.locks.acquire(LockSpec.of("trophy", 1)).release();
		for (String incident : List.of("08006", "57P01", "57014", "40P01", "53200", "55P03", "HYT00")) {
			withoutTenant(failingWith(incident));
			inView(FACTORY, (view) -> {
				asTenant(() -> view.find(Trophy.class, 1L));
				assertThatExceptionOfType(DataRetrievalFailureException.class).as(incident).isThrownBy(lock::run);
			});
		}
		withoutTenant(failingWith("42P01"));
		inView(FACTORY, (view) -> {
			asTenant(() -> view.find(Trophy.class, 1L));
			commit("update Trophy set wins = 5");
			lock.run();
			assertThat(queriesOf(lock)).isZero();
			asTenant(() -> inLock(() -> view.find(Trophy.class, 1L).wins++));
		});
		assertThat(column("select wins from Trophy")).containsExactly("6");
	}

	@Test
	void findRestoresAReferenceToARowThatOnlyTheTenantSees() {
		commit("insert into Receipt (id, basket_id) values (1, 1)");
		inView(FACTORY, (view) -> {
			Receipt receipt = view.find(Receipt.class, 1L);
			withoutTenant((sql) -> sql.replace(" Basket ", " (select * from Basket where id < 0) "));
			this.locks.execute(LockSpec.of("receipt", 1), (lease) -> {
				asTenant(() -> view.find(Receipt.class, 1L));
				return "done";
			});
			assertThat(receipt.basket.total).isEqualTo(100);
		});
	}

	@Test
	void findGetsTheTenantsRowOfAnEntityThatTheReloadHasLoaded() {
		commit("insert into Receipt (id) values (1)");
		inView(FACTORY, (view) -> {
			view.find(Receipt.class, 1L);
			withoutTenant((sql) -> sql.replace(" Receipt ", " (select id, id basket_id from Receipt) ")
				.replace(" Basket ", " (select id, 7 total, city, remark from Basket) "));
			this.locks.execute(LockSpec.of("receipt", 1), (lease) -> {
				asTenant(() -> view.find(Basket.class, 1L).total--);
				return "done";
			});
		});
		assertThat(column("select total from Basket")).containsExactly("99");
	}

	private void assertFails(Consumer<Item> request) {
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> besideDefaultSchema(request))
			.withMessageContainingAll("Baskets$Item", "item::1", "tenant", "Find the entity by its id");
		assertThat(row()).isEqualTo("sku-a1 100");
	}

	/**
	 * Keep a refusal from being remembered, because other tests share the factory.
	 */
	private void readOnceWithoutATenant() {
		inRequest(UnaryOperator.identity(), (item) -> this.locks.acquire(LockSpec.of("item", 1)).release());
	}

	private static UnaryOperator<String> failingWith(String state) {
		return (sql) -> sql + " and signal('%s', 'No tenant') is null".formatted(state);
	}

	private void besideDefaultSchema(Consumer<Item> request) {
		inRequest((sql) -> sql.replace(" Item ", " public.DefaultItem "), (item) -> {
			this.schemaWithoutTenant = "COMMON";
			setTenant(false);
			try {
				request.accept(item);
			}
			finally {
				this.schemaWithoutTenant = "PUBLIC";
				setTenant(false);
			}
		});
	}

	private void setTenant(boolean set) {
		this.tenantIsSet = set;
		this.entities.unwrap(Session.class)
			.doWork((connection) -> connection.setSchema(set ? "PUBLIC" : this.schemaWithoutTenant));
	}

	/**
	 * Run a request that begins by reading the item in a transaction.
	 */
	private void inRequest(UnaryOperator<String> withoutTenant, Consumer<Item> request) {
		withoutTenant(withoutTenant);
		inView(FACTORY, (view) -> {
			asTenant(this::find);
			request.accept(find());
		});
	}

	private void withoutTenant(UnaryOperator<String> rewrite) {
		beforeEachStatement((sql) -> this.tenantIsSet ? sql : rewrite.apply(sql));
	}

	private void asTenant(Runnable code) {
		setTenant(true);
		try {
			inTransaction(code);
		}
		finally {
			setTenant(false);
		}
	}

	private void named(Runnable code) {
		this.locks.execute(LockSpec.of("item", 1), (lease) -> {
			code.run();
			return "done";
		});
	}

	private Item find() {
		return this.entities.find(Item.class, 1L);
	}

	private static String row() {
		return column("select sku || ' ' || stock from Item").get(0);
	}

}

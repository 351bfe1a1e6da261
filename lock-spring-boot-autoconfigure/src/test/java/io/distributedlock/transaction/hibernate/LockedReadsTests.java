package io.distributedlock.transaction.hibernate;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

import io.distributedlock.LockSpec;
import io.distributedlock.integration.DistributedLockRegistry;
import io.distributedlock.transaction.hibernate.Baskets.Account;
import io.distributedlock.transaction.hibernate.Baskets.Address;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Line;
import io.distributedlock.transaction.hibernate.Baskets.Rate;
import io.distributedlock.transaction.hibernate.Baskets.Report;
import io.distributedlock.transaction.hibernate.Baskets.Shelf;
import io.distributedlock.transaction.hibernate.Baskets.Size;
import jakarta.persistence.EntityGraph;
import jakarta.persistence.LockModeType;
import jakarta.persistence.TypedQuery;
import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.Session;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.dao.DataRetrievalFailureException;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.transaction.TransactionDefinition;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests which entities a lock reloads, and when: those that its call names, and those
 * that its code reads again.
 */
@Tag("internals")
class LockedReadsTests extends AbstractJpaTests {

	private static final String FIRST_LINE_ONLY = "select b from Basket b join fetch b.lines l where l.id = 1";

	@Test
	void findReloadsOneEntityOnce() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			Rate rate = this.entities.find(Rate.class, 1L);
			commit("update Item set stock = 50; update Rate set cents = 50");
			assertThat(queriesOf(() -> inLock(() -> {
				assertThat(item.stock).isEqualTo(100);
				assertThat(this.entities.find(Item.class, 1L)).isSameAs(item);
				this.entities.find(Item.class, 1L).stock--;
			}))).isOne();
			assertThat(queriesOf(() -> this.entities.find(Rate.class, 1L))).isZero();
			assertThat(rate.cents).isEqualTo(100);
		});
		assertThat(column("select stock from Item")).containsExactly("49");
	}

	@Test
	void lockThatTheTransactionKeepsReloadsWhenItIsEnteredAgain() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			this.entities.find(Rate.class, 1L);
			commit("update Item set stock = 50");
			inLock(() -> this.entities.find(Rate.class, 1L));
			assertThat(queriesOf(() -> inLock(() -> {
				this.entities.find(Rate.class, 1L);
				inLock(() -> this.entities.find(Item.class, 1L).stock--);
			}))).isOne();
			assertThat(item.stock).isEqualTo(49);
		});
	}

	@Test
	void queryReloadsOnlyWhatItReturns() {
		commit("insert into Item (id, sku, stock) select x, 'sku', 100 from system_range(2, 30)");
		Runnable sales = () -> {
			List<Item> items = this.entities.createQuery("from Item order by id", Item.class).getResultList();
			commit("update Item set stock = stock - 10 where id <= 3");
			int first = items.get(0).stock;
			int second = items.get(1).stock;
			// The query, the comparison, and the two rows that have changed
			assertThat(queriesOf(() -> inLock(
					() -> this.entities.createQuery("from Item where sku = 'sku'", Item.class).getResultList())))
				.isEqualTo(4);
			assertThat(items.get(0).stock).isEqualTo(first);
			assertThat(items.get(1).stock).isEqualTo(second - 10);
		};
		inTransaction(sales);
		inView(FACTORY, (view) -> sales.run());
	}

	@Test
	void queryLeavesTheLockModeOfOtherEntities() {
		inTransaction(() -> {
			Account account = this.entities.find(Account.class, 900L);
			LockModeType mode = this.entities.getLockMode(account);
			inLock(() -> this.entities.createQuery("from Item", Item.class).getResultList());
			assertThat(this.entities.getLockMode(account)).isEqualTo(mode);
		});
	}

	@Test
	void lockingQueryReloadsAVersion() {
		Supplier<Account> query = () -> this.entities.createQuery("from Account", Account.class)
			.setLockMode(LockModeType.PESSIMISTIC_WRITE)
			.getSingleResult();
		inView(FACTORY, (view) -> {
			this.entities.find(Account.class, 900L);
			commit("update Account set balance = 50, version = 1");
			inLock(() -> inTransaction(() -> query.get().balance--));
		});
		assertThat(column("select balance from Account")).containsExactly("49");
	}

	@Test
	void readWithARowLockSeesAWriteAfterTheUpFrontReload() {
		for (Supplier<Item> read : List.<Supplier<Item>>of(
				() -> this.entities.find(Item.class, 1L, LockModeType.PESSIMISTIC_WRITE),
				() -> this.entities.createQuery("from Item", Item.class)
					.setLockMode(LockModeType.PESSIMISTIC_WRITE)
					.getSingleResult())) {
			commit("update Item set stock = 100");
			inTransaction(() -> {
				this.entities.find(Item.class, 1L);
				this.locks.executeWithoutResult(LockSpec.of("item", 1), (lease) -> {
					commit("update Item set stock = stock + 10");
					read.get().stock--;
				});
			});
			assertThat(column("select stock from Item")).containsExactly("109");
		}
	}

	@Test
	void lockingQueryLeavesOtherEntitiesAsTheyAre() {
		inTransaction(() -> {
			Account account = this.entities.find(Account.class, 900L);
			Session session = this.entities.unwrap(Session.class);
			commit("update Account set balance = 50, version = 1");
			inLock(() -> {
				baskets("from Basket").setLockMode(LockModeType.PESSIMISTIC_WRITE).getResultList();
				assertThat(account.balance).isEqualTo(100);
			});
			assertThat(session.getCurrentLockMode(account)).isEqualTo(LockMode.READ);
		});
	}

	@Test
	void queryReloadsSubclassesWithCompositeIds() {
		commit("""
				insert into Place (aisle, slot) values (1, 1), (1, 2);
				insert into Shelf (aisle, slot, height, width) values (1, 1, 1, 1), (1, 2, 1, 1)""");
		inTransaction(() -> {
			this.entities.createQuery("from Shelf", Shelf.class).getResultList();
			commit("update Shelf set width = 2");
			inLock(() -> assertThat(this.entities.createQuery("from Shelf", Shelf.class).getResultList())
				.extracting((shelf) -> shelf.size)
				.containsExactly(new Size(1, 2), new Size(1, 2)));
		});
	}

	@Test
	void findReloadsChildren() {
		inTransaction(() -> {
			Hibernate.initialize(this.entities.find(Basket.class, 1L).lines);
			commit("update Line set amount = 10 where id = 1; insert into Line (id, amount, basket_id) values (3, 5, 1)");
			inLock(() -> {
				Basket basket = this.entities.find(Basket.class, 1L);
				basket.total = basket.lines.stream().mapToInt((line) -> line.amount).sum();
			});
		});
		assertThat(column("select total from Basket")).containsExactly("17");
	}

	@Test
	void filteredCollectionStaysAsTheQueryReturnedIt(CapturedOutput output) {
		List<Consumer<Basket>> calls = List.of((basket) -> inLock(() -> this.entities.find(Basket.class, 1L)),
				(basket) -> this.locks.execute(LockSpec.of("basket", 1),
						(lease) -> assertThat(basket.lines).hasSize(1)),
				(basket) -> inLock(() -> assertThat(
						this.entities.createQuery(FIRST_LINE_ONLY, Basket.class).getSingleResult().lines)
					.hasSize(1)));
		for (Consumer<Basket> call : calls) {
			inTransaction(() -> {
				Basket basket = this.entities.createQuery(FIRST_LINE_ONLY, Basket.class).getSingleResult();
				call.accept(basket);
				basket.lines.forEach((line) -> line.amount++);
			});
		}
		assertThat(column("select amount from Line order by id")).containsExactly("4", "2");
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void filteredCollectionStaysWholeIfTheLockedCodeHasChangedItsOwner() {
		inTransaction(() -> {
			Basket basket = baskets(FIRST_LINE_ONLY).getSingleResult();
			inLock(() -> this.entities.find(Basket.class, 1L).total--);
			assertThat(basket.lines).hasSize(2);
		});
	}

	@Test
	void filteredCollectionStaysWholeIfTheLockedCodeHasReturnedIt() {
		inTransaction(() -> {
			Basket basket = baskets(FIRST_LINE_ONLY).getSingleResult();
			assertThat(locked("any", () -> this.entities.find(Basket.class, 1L).lines)).isSameAs(basket.lines)
				.hasSize(2);
		});
	}

	@Test
	void filteredCollectionStaysWholeIfTheLockedCodeHasChangedIt() {
		inTransaction(() -> {
			Basket basket = baskets(FIRST_LINE_ONLY).getSingleResult();
			inLock(() -> {
				this.entities.find(Basket.class, 1L).lines.removeIf((line) -> line.id == 1);
				this.entities.flush();
			});
			assertThat(basket.lines).extracting((line) -> line.id).containsExactly(2L);
		});
	}

	@Test
	void queryLeavesACollectionCurrentIfAnotherWriterHasRemovedAnElement() {
		inTransaction(() -> {
			Basket basket = baskets("from Basket b join fetch b.lines").getSingleResult();
			commit("delete from Line where id = 2");
			inLock(() -> baskets("from Basket b join fetch b.lines").getSingleResult());
			assertThat(basket.lines).hasSize(1);
		});
	}

	@Test
	void queryReloadsCollectionsAsFindDoes(CapturedOutput output) {
		List<Supplier<TypedQuery<Basket>>> queries = List.of(() -> baskets("from Basket"),
				() -> baskets("from Basket b left join fetch b.lines"), () -> {
					EntityGraph<Basket> graph = this.entities.createEntityGraph(Basket.class);
					graph.addAttributeNodes("lines");
					return baskets("from Basket where id in (1, 2)").setHint("jakarta.persistence.fetchgraph", graph);
				});
		for (Supplier<TypedQuery<Basket>> query : queries) {
			for (String write : List.of("", "; update Basket set total = 50",
					"; insert into Basket (id, total) values (2, 0)")) {
				fillTables();
				inTransaction(() -> {
					baskets("from Basket").getResultList().forEach((basket) -> Hibernate.initialize(basket.lines));
					commit("update Line set amount = 9 where id = 1; insert into Line (id, amount, basket_id) values (3, 5, 1)"
							+ write);
					inLock(() -> assertThat(query.get().getResultList()).filteredOn((basket) -> basket.id == 1)
						.flatExtracting((basket) -> basket.lines)
						.extracting((line) -> line.amount)
						.containsExactlyInAnyOrder(9, 2, 5));
					assertThat(queriesOf(this.entities::flush)).isZero();
				});
			}
		}
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void queryThatFiltersACollectionGetsItsCurrentMatches(CapturedOutput output) {
		String small = "select b from Basket b join fetch b.lines l where l.amount < 2";
		for (String first : List.of(small, "from Basket b join fetch b.lines")) {
			fillTables();
			inTransaction(() -> {
				Basket basket = baskets(first).getSingleResult();
				List<Line> before = List.copyOf(basket.lines);
				commit("insert into Line (id, amount, basket_id) values (3, 1, 1), (4, 7, 1)");
				inLock(() -> baskets(small).getSingleResult().lines.forEach((line) -> line.amount += 10));
				assertThat(basket.lines).containsExactlyElementsOf(before);
			});
			assertThat(column("select amount from Line order by id")).containsExactly("11", "2", "11", "7");
		}
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void queryThatReturnsSeveralEntitiesKeepsItsFilter() {
		String small = "select b from Basket b join fetch b.lines l where l.amount < 2";
		commit("insert into Basket (id, total) values (2, 0); insert into Line (id, amount, basket_id) values (3, 1, 2), (4, 7, 2)");
		inTransaction(() -> {
			baskets(small).getResultList();
			inLock(() -> baskets(small).getResultList()
				.forEach((basket) -> basket.lines.forEach((line) -> line.amount += 10)));
		});
		assertThat(column("select amount from Line order by id")).containsExactly("11", "2", "11", "7");
	}

	@Test
	void filterOfAQueryLeavesACurrentCollectionWhole() {
		inTransaction(() -> {
			Hibernate.initialize(this.entities.find(Basket.class, 1L).lines);
			inLock(() -> assertThat(baskets(FIRST_LINE_ONLY).getSingleResult().lines).hasSize(2));
		});
	}

	@Test
	void queryReloadsTheChildrenOfAnEntityThatTheKeyNames() {
		inTransaction(() -> {
			Hibernate.initialize(this.entities.find(Basket.class, 1L).lines);
			commit("update Line set amount = 9");
			this.locks.execute(LockSpec.of("basket", 1),
					(lease) -> assertThat(baskets("from Basket").getSingleResult().lines)
						.allMatch((line) -> line.amount == 9));
		});
	}

	@Test
	void removalFromElementsThatAReloadHasReplacedFails() {
		Consumer<String> removeFirst = (write) -> inTransaction(
				() -> this.entities.find(Basket.class, 1L).lines.removeIf((line) -> {
					commit(write);
					inLock(() -> this.entities.find(Basket.class, 1L));
					return line.id == 1;
				}));
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> removeFirst.accept("delete from Line where id = 2"))
			.withMessageContainingAll("Baskets$Basket", "'lines'", "removeIf");
		removeFirst.accept("merge into Line (id, amount, basket_id) values (3, 3, 1)");
		assertThat(column("select id from Line")).containsExactly("3");
	}

	private TypedQuery<Basket> baskets(String query) {
		return this.entities.createQuery(query, Basket.class);
	}

	@Test
	void keyNamesAnEntityByTypeAndId() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			for (LockSpec other : List.of(LockSpec.of("basket", 1), LockSpec.of("item", 2),
					LockSpec.of("item", "sku-a1"), LockSpec.of("item", 1, 1), LockSpec.ofKey("1"))) {
				assertThat(queriesOf(() -> this.locks.acquire(other).release())).isZero();
			}
			assertThat(queriesOf(() -> this.locks.execute(LockSpec.of("item", 1), (lease) -> {
				assertThat(item.stock).isEqualTo(50);
				return this.entities.find(Item.class, 1L);
			}))).isOne();
		});
	}

	@Test
	void currentEntityKeepsItsTransientValues() {
		commit("merge into Stall (id, cents, sign) values (1, 100, 'open')");
		inView(FACTORY, (view) -> {
			Baskets.Stall stall = this.entities.find(Baskets.Stall.class, 1L);
			stall.euros = 5;
			this.locks.acquire(LockSpec.of("stall", 1)).release();
			inLock(() -> this.entities.createQuery("from Stall", Baskets.Stall.class).getResultList());
			assertThat(stall.euros).isEqualTo(5);
			commit("update Stall set cents = 700");
			this.locks.acquire(LockSpec.of("stall", 1)).release();
			assertThat(stall.euros).isEqualTo(7);
		});
	}

	@Test
	void deletedEntityWithTransientValuesIsNotFound() {
		commit("merge into Stall (id, cents, sign) values (1, 100, 'open')");
		inView(FACTORY, (view) -> {
			view.find(Baskets.Stall.class, 1L);
			commit("delete from Stall");
			inLock(() -> assertThat(view.find(Baskets.Stall.class, 1L)).isNull());
		});
	}

	@Test
	void namedEntityIsReloadedIfItsCollectionsAreCurrent() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			commit("update Basket set total = 50");
			for (Line line : basket.lines) {
				this.locks.execute(LockSpec.of("basket", 1), (lease) -> basket.total -= line.amount);
			}
		});
		assertThat(column("select total from Basket")).containsExactly("47");
	}

	@Test
	void namedEntityKeepsAnEmbeddableThatTheCallerHolds() {
		inTransaction(() -> {
			Address address = this.entities.find(Basket.class, 1L).address;
			commit("update Basket set city = 'Bern'");
			this.locks.acquire(LockSpec.of("basket", 1)).release();
			address.city = "Rome";
		});
		assertThat(column("select city from Basket")).containsExactly("Rome");
	}

	@Test
	void changeToAnEmbeddableThatAReloadHasReplacedFails() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			Address address = this.entities.find(Basket.class, 1L).address;
			commit("update Basket set city = 'Bern'");
			inLock(() -> this.entities.find(Basket.class, 1L));
			address.city = "Rome";
		})).withMessageContainingAll("Baskets$Basket", "'address'", "Get the value from the entity again");
	}

	@Test
	void namingAnEntityBeginsNoSnapshot() {
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		inView(FACTORY, (view) -> {
			this.entities.find(Item.class, 1L);
			inTransaction(
					() -> assertThat(queriesOf(() -> this.locks.acquire(LockSpec.of("item", 1)).release())).isZero());
		});
	}

	@Test
	void namedEntityWithoutATableOrARowStaysAsItIs() {
		commit("drop table if exists Report");
		inTransaction(() -> {
			Report report = (Report) this.entities.createNativeQuery("select 1 as id, 30 as total", Report.class)
				.getSingleResult();
			Item item = (Item) this.entities.createNativeQuery("select 7 as id, 'new' as sku, 5 as stock", Item.class)
				.getSingleResult();
			this.locks.acquireAll(List.of(LockSpec.of("report", 1), LockSpec.of("item", 7))).close();
			assertThat(locked("any", () -> this.entities.find(Report.class, 1L))).isSameAs(report);
			assertThat(report.total).isEqualTo(30);
			assertThat(this.entities.find(Item.class, 7L)).isSameAs(item);
		});
	}

	@Test
	void namingAnEntityChoosesNoConnectionOfARouter() {
		inView(aliasWithRouter(), (view) -> {
			Item item = view.find(Item.class, 1L);
			disconnect(view);
			int active = POOL.getHikariPoolMXBean().getActiveConnections();
			commit("update Item set stock = 50");
			this.locks.acquire(LockSpec.of("item", 1)).release();
			assertThat(item.stock).isEqualTo(100);
			assertThat(POOL.getHikariPoolMXBean().getActiveConnections()).isEqualTo(active);
		});
	}

	@Test
	void adaptersReload() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			for (Lock lock : List.of(this.locks.asLock(LockSpec.of("plain")),
					new DistributedLockRegistry(this.locks, LockSpec.of("registry")).obtain("registry"))) {
				commit("update Item set stock = stock - 1");
				int before = item.stock;
				lock.lock();
				assertThat(this.entities.find(Item.class, 1L).stock).isEqualTo(before - 1);
				lock.unlock();
			}
		});
	}

	@Test
	@Tag("full")
	void loopOfLocksTakesOneQueryForEach(CapturedOutput output) {
		commit("insert into Item (id, stock) select x, 100 from system_range(2, 200)");
		inTransaction(() -> {
			List<Item> items = this.entities.createQuery("from Item", Item.class).getResultList();
			commit("update Item set stock = 99");
			assertThat(queriesOf(() -> items
				.forEach((item) -> this.locks.execute(LockSpec.of("item", item.id), (lease) -> item.stock--))))
				.isEqualTo(200);
		});
		assertThat(column("select distinct stock from Item")).containsExactly("98");
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	@Tag("full")
	void warnsOnceOfManyLocksInALargeContext(CapturedOutput output) {
		commit("insert into Item (id, stock) select x, 100 from system_range(2, 1000)");
		IntConsumer job = (size) -> inTransaction(() -> this.entities.createQuery("from Item", Item.class)
			.setMaxResults(size)
			.getResultList()
			.subList(0, 120)
			.forEach((item) -> this.locks.execute(LockSpec.of("item", item.id), (lease) -> item.stock--)));
		job.accept(500);
		assertThat(output).doesNotContain("large persistence context");
		job.accept(1000);
		job.accept(1000);
		assertThat(output).containsOnlyOnce("large persistence context").contains("small transactions");
	}

	@Test
	void changeUnderAnotherLockIsNotReported(CapturedOutput output) {
		inTransaction(() -> {
			inLock(() -> {
				this.entities.find(Basket.class, 1L).total--;
				this.locks.acquire(LockSpec.of("basket", 1)).release();
			});
			locked("next", () -> this.entities.find(Basket.class, 1L).total--);
		});
		assertThat(column("select total from Basket")).containsExactly("98");
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void failedReloadReleasesTheLocksAtOnce() {
		List<LockSpec> specs = List.of(LockSpec.of("item", 1).withWaitTime(Duration.ZERO),
				LockSpec.of("other").withWaitTime(Duration.ZERO));
		inView(FACTORY, (view) -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set sku = 'broken'");
			assertThatExceptionOfType(DataRetrievalFailureException.class)
				.isThrownBy(() -> this.locks.acquire(specs.get(0)))
				.withMessageContaining("Lock 'item::1'");
			assertThatExceptionOfType(DataRetrievalFailureException.class)
				.isThrownBy(() -> this.locks.acquireAll(specs));
			assertThat(this.locks.acquireAllAsync(specs).join().isHeld()).isTrue();
			assertThat(this.entities.find(Item.class, 1L)).isSameAs(item);
		});
	}

}

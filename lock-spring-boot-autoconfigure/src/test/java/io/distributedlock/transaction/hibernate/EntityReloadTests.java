package io.distributedlock.transaction.hibernate;

import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

import io.distributedlock.transaction.hibernate.Baskets.Account;
import io.distributedlock.transaction.hibernate.Baskets.Address;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Diary;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Label;
import io.distributedlock.transaction.hibernate.Baskets.Legacy;
import io.distributedlock.transaction.hibernate.Baskets.Line;
import io.distributedlock.transaction.hibernate.Baskets.Place;
import io.distributedlock.transaction.hibernate.Baskets.PlaceId;
import io.distributedlock.transaction.hibernate.Baskets.Price;
import io.distributedlock.transaction.hibernate.Baskets.Rate;
import io.distributedlock.transaction.hibernate.Baskets.Receipt;
import io.distributedlock.transaction.hibernate.Baskets.Shelf;
import io.distributedlock.transaction.hibernate.Baskets.Shop;
import io.distributedlock.transaction.hibernate.Baskets.Size;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.LockModeType;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.SessionImplementor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that locked code that finds entities again sees what the last holder wrote, with
 * all kinds of mappings, and that pending changes are kept.
 */
@Tag("internals")
class EntityReloadTests extends AbstractJpaTests {

	@Test
	void reloadsParentAndSiblingOfAChangedChild(CapturedOutput output) {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			basket.lines.get(0).amount = 7;
			lockAfter("update Basket set total = 99; update Line set amount = 8 where id = 2");
			basket.total--;
			assertThat(basket.lines.get(1).amount).isEqualTo(8);
		});
		assertThat(column("select total from Basket")).containsExactly("98");
		assertThat(column("select amount from Line order by id")).containsExactly("7", "8");
		assertThat(output).containsOnlyOnce(WARNING).contains("Baskets$Line was changed before the lock");
	}

	@Test
	void keepsAddedElementsAndOrphans() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			basket.lines.remove(0);
			basket.lines.add(line(3, basket));
			lockAfter("update Basket set total = 99");
			assertThat(basket.total).isEqualTo(99);
		});
		assertThat(column("select id from Line order by id")).containsExactly("2", "3");
	}

	@Test
	void keepsAdditionsToACollectionThatIsNotLoaded() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			basket.lines.add(line(3, basket));
			lockAfter("update Basket set total = 99");
			assertThat(basket.total).isEqualTo(99);
			assertThat(Hibernate.isInitialized(basket.lines)).isFalse();
		});
		assertThat(column("select id from Line")).hasSize(3);
	}

	@Test
	void keepsAReplacedCollectionAndAChangedEmbeddable() {
		inTransaction(() -> {
			this.entities.find(Account.class, 900L).limits = new HashMap<>(Map.of("day", 5));
			this.entities.find(Basket.class, 1L).address.city = "Rome";
			lock("any");
		});
		assertThat(column("select limits from Account_limits")).containsExactly("5");
		assertThat(column("select city from Basket")).containsExactly("Rome");
	}

	@Test
	void keepsAChangeInsideAnArray() {
		commit("insert into Account_codes (Account_id, codes_order, codes) values (900, 0, 'x')");
		inTransaction(() -> {
			this.entities.find(Account.class, 900L).codes[0] = "y";
			lock("any");
		});
		assertThat(column("select codes from Account_codes")).containsExactly("y");
	}

	@Test
	void reloadsACollectionThatTheCallerUses() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			List<Line> lines = basket.lines;
			Iterator<Line> loop = lines.iterator();
			loop.next();
			lockAfter("delete from Line where id = 1; insert into Line (id, amount, basket_id) values (3, 3, 1)");
			assertThat(loop.next().id).isEqualTo(2);
			assertThat(basket.lines).isSameAs(lines).extracting((line) -> line.id).containsExactly(2L, 3L);
			lines.remove(1);
			lines.add(line(4, basket));
		});
		assertThat(column("select id from Line order by id")).containsExactly("2", "4");
	}

	@Test
	void reloadsMapsArraysAndIndexedLists(CapturedOutput output) {
		commit("insert into Booking (id, cents, account, bookings_order) values (1, 1, 900, 0)");
		inTransaction(() -> {
			Account account = this.entities.find(Account.class, 900L);
			Hibernate.initialize(account.bookings);
			lockAfter("""
					insert into Account_limits (Account_id, limits_key, limits) values (900, 'day', 5);
					insert into Account_codes (Account_id, codes_order, codes) values (900, 0, 'x');
					insert into Booking (id, cents, account, bookings_order) values (2, 1, 900, 1);
					update Booking set cents = 9""");
			assertThat(account.limits).containsEntry("day", 5);
			assertThat(account.codes).containsExactly("x");
			assertThat(account.bookings).extracting((booking) -> booking.cents).containsExactly(9, 9);
			assertThat(queriesOf(this.entities::flush)).isZero();
		});
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void reloadsAListWhoseOrderAloneHasChanged() {
		commit("insert into Booking (id, cents, account, bookings_order) values (1, 1, 900, 0), (2, 1, 900, 1)");
		inTransaction(() -> {
			Account account = this.entities.find(Account.class, 900L);
			Hibernate.initialize(account.bookings);
			lockAfter("update Booking set bookings_order = 1 - bookings_order");
			assertThat(account.bookings).extracting((booking) -> booking.id).containsExactly(2L, 1L);
		});
	}

	@Test
	void reloadsEmbeddablesAndKeepsTheInstanceOfAnEqualOne() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			lockAfter("update Basket set city = 'Bern'");
			Address address = basket.address;
			assertThat(address.city).isEqualTo("Bern");
			assertThat(address.phones).isEmpty();
			lockAfter("insert into Basket_phones (Basket_id, phones) values (1, '555')");
			assertThat(address.phones).containsExactly("555");
			address.city = "Rome";
		});
		assertThat(column("select city from Basket")).containsExactly("Rome");
	}

	@Test
	void loadedDataStaysUsableAfterTheTransaction() {
		Basket result = this.transaction.execute((status) -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			Hibernate.initialize(basket.lines);
			assertThat(basket.remark).isNull();
			lockAfter("update Basket set remark = 'new'");
			return basket;
		});
		assertThat(result.lines).hasSize(2);
		assertThat(result.remark).isEqualTo("new");
	}

	@Test
	void keepsChangesOnTheInverseSideOfAOneToOne() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			basket.receipt = new Receipt();
			basket.receipt.basket = basket;
			lock("any");
		});
		assertThat(column("select id from Receipt")).hasSize(1);
		inTransaction(() -> {
			this.entities.find(Basket.class, 1L).receipt = null;
			lock("any");
		});
		assertThat(column("select id from Receipt")).isEmpty();
	}

	@Test
	void seesWhatTheLastHolderPutOnTheInverseSideOfAOneToOne() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			lockAfter("insert into Receipt (id, basket_id) values (1, 1)");
			assertThat(basket.receipt.id).isEqualTo(1);
			lockAfter("delete from Receipt; insert into Receipt (id, basket_id) values (2, 1)");
			assertThat(basket.receipt.id).isEqualTo(2);
			lockAfter("update Receipt set basket_id = null; insert into Receipt (id, basket_id) values (3, 1)");
			assertThat(basket.receipt.id).isEqualTo(3);
			lockAfter("delete from Receipt where id = 3");
			assertThat(basket.receipt).isNull();
		});
		assertThat(column("select id from Receipt")).containsExactly("2");
	}

	@Test
	void committedChangeOfAOneToOneIsNotPendingAnyMore() {
		inView(FACTORY, (view) -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			inTransaction(() -> {
				basket.receipt = new Receipt();
				basket.receipt.basket = basket;
			});
			lockAfter("delete from Receipt; insert into Receipt (id, basket_id) values (2, 1)");
			assertThat(basket.receipt.id).isEqualTo(2);
			inTransaction(() -> basket.receipt = null);
			lockAfter("insert into Receipt (id, basket_id) values (3, 1)");
			assertThat(basket.receipt.id).isEqualTo(3);
		});
	}

	@Test
	void comparesAConvertedAttributeByItsColumn() {
		commit("insert into Shop (id, sales, sign) values (1, 0, 'open')");
		inTransaction(() -> {
			Shop shop = this.entities.find(Shop.class, 1L);
			lockAfter("update Shop set sales = 7");
			shop.sign.text = "closed";
			lock("any");
		});
		assertThat(column("select sales || sign from Shop")).containsExactly("7closed");
	}

	@Test
	void setFindsAnElementWhoseHashCodeTheReloadHasChanged() {
		commit("insert into Shop (id, sales) values (1, 0); insert into Label (id, name) values (1, 'a'); insert into Shop_Label values (1, 1)");
		inTransaction(() -> {
			Shop shop = this.entities.find(Shop.class, 1L);
			Label label = shop.labels.iterator().next();
			lockAfter("update Label set name = 'b'");
			shop.labels.remove(label);
		});
		assertThat(column("select labels_id from Shop_Label")).isEmpty();
	}

	@Test
	void keepsNewAndRemovedEntities(CapturedOutput output) {
		inTransaction(() -> {
			Account account = new Account();
			account.limits.put("day", 5);
			this.entities.persist(account);
			account.balance = 7;
			this.entities.remove(this.entities.find(Basket.class, 1L));
			this.entities.persist(line(3, null));
			lock("any");
		});
		assertThat(column("select id from Line")).containsExactly("3");
		assertThat(column("select balance from Account")).contains("7");
		assertThat(column("select limits from Account_limits")).containsExactly("5");
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void reloadsAnEntityThatRefersToRemovedOnes() {
		commit("insert into Receipt (id, basket_id) values (1, 1)");
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			this.entities.remove(basket.lines.get(0));
			this.entities.remove(basket.receipt);
			lockAfter("update Basket set total = 99");
			assertThat(basket.total).isEqualTo(99);
			basket.lines.removeIf((line) -> line.id == 1);
			basket.receipt = null;
		});
		assertThat(column("select id from Line")).containsExactly("2");
		assertThat(column("select id from Receipt")).isEmpty();
	}

	@Test
	void keepsFlushedChanges() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			commit("update Basket set total = 99");
			basket.address.city = "Rome";
			this.entities.flush();
			lock(1);
			basket.total--;
		});
		assertThat(column("select city || total from Basket")).containsExactly("Rome98");
	}

	@Test
	void reloadsAProxyOnlyIfItIsInitialized() {
		inTransaction(() -> {
			Basket proxy = this.entities.getReference(Basket.class, 1L);
			assertThat(queriesOf(() -> lock(1))).isZero();
			assertThat(proxy.total()).isEqualTo(100);
			lockAfter("update Basket set total = 99");
			assertThat(proxy.total()).isEqualTo(99);
			assertThat(this.entities.find(Basket.class, 1L)).isSameAs(proxy);
		});
	}

	@Test
	void hidesNoConflictFromAVersionCheckThatIsDue() {
		List<Consumer<Account>> checks = List.of((account) -> account.balance--,
				(account) -> account.limits.put("day", 5),
				(account) -> this.entities.lock(account, LockModeType.OPTIMISTIC),
				(account) -> this.entities.lock(account, LockModeType.OPTIMISTIC_FORCE_INCREMENT));
		for (Consumer<Account> check : checks) {
			assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
				check.accept(this.entities.find(Account.class, 900L));
				lockAfter("update Account set version = version + 1");
			}));
		}
	}

	@Test
	void reloadsReadOnlyAndImmutableEntities() {
		inTransaction(() -> {
			Rate rate = this.entities.find(Rate.class, 1L);
			Item item = this.entities.find(Item.class, 1L);
			this.entities.unwrap(Session.class).setReadOnly(item, true);
			lockAfter("update Rate set cents = 99; update Item set stock = 99");
			assertThat(List.of(rate.cents, item.stock)).containsOnly(99);
			item.stock = 0;
		});
		assertThat(column("select stock from Item")).containsExactly("99");
	}

	@Test
	void writableEntityStaysWritableInAReadOnlySession() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			this.entities.unwrap(Session.class).setDefaultReadOnly(true);
			lockAfter("update Item set stock = 99");
			item.stock--;
		});
		assertThat(column("select stock from Item")).containsExactly("98");
	}

	@Test
	void deletedRowIsNotFoundAndCanBeCreatedAgain() {
		inTransaction(() -> {
			Hibernate.initialize(this.entities.find(Basket.class, 1L).lines);
			lockAfter("delete from Line; delete from Basket");
			assertThat(this.entities.find(Basket.class, 1L)).isNull();
			this.entities.flush();
			Basket basket = new Basket();
			basket.id = 1;
			this.entities.persist(basket);
			this.entities.flush();
			lock(1);
		});
		assertThat(column("select total from Basket")).containsExactly("0");
	}

	@Test
	void reloadsASubclassWithACompositeIdThatNoLongerMatchesItsQuery(CapturedOutput output) {
		commit("""
				insert into Place (aisle, slot, neighbour_aisle, neighbour_slot) values (1, 1, 1, 1), (1, 2, 1, 1), (1, 3, 1, 1);
				insert into Shelf (aisle, slot, height, width) values (1, 1, 1, 1), (1, 2, 1, 1);
				insert into Place_boxes (Place_aisle, Place_slot, height, width) values (1, 1, 1, 1), (1, 2, 1, 1)""");
		inTransaction(() -> {
			List<Shelf> shelves = this.entities
				.createQuery("from Shelf s where s.size.width = 1 order by slot", Shelf.class)
				.getResultList();
			shelves.forEach((shelf) -> Hibernate.initialize(shelf.boxes));
			this.entities.getReference(Place.class, new PlaceId(1, 3));
			lockAfter(
					"update Shelf set width = 2; update Place_boxes set width = 3; update Place set neighbour_slot = 2");
			assertThat(shelves).hasSize(2).allSatisfy((shelf) -> {
				assertThat(shelf.size).isEqualTo(new Size(1, 2));
				assertThat(shelf.boxes).containsExactly(new Size(1, 3));
				assertThat(shelf.neighbour).isSameAs(shelves.get(1));
			});
			assertThat(queriesOf(this.entities::flush)).isZero();
		});
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void deletedRowCanBeCreatedAgainWithItsCollections() {
		for (Runnable flush : List.<Runnable>of(this.entities::flush,
				() -> this.entities.createQuery("from Diary", Diary.class).getResultList())) {
			commit("merge into Diary (id, pages) values (1, 0)");
			inTransaction(() -> {
				Hibernate.initialize(this.entities.find(Diary.class, 1L).words);
				lockAfter("delete from Diary_words; delete from Diary");
				flush.run();
				Diary diary = new Diary();
				diary.id = 1;
				diary.words.put("new", 1);
				this.entities.merge(diary);
				flush.run();
			});
			assertThat(column("select words_key from Diary_words")).containsExactly("new");
		}
	}

	@Test
	void entityOfADeletedRowCanBeDetached() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			lockAfter("delete from Line; delete from Basket");
			this.entities.detach(basket);
			assertThat(this.entities.contains(basket)).isFalse();
		});
	}

	@Test
	void keepsTheLockMode() {
		inTransaction(() -> {
			Account account = this.entities.find(Account.class, 900L, LockModeType.PESSIMISTIC_WRITE);
			lock(900);
			assertThat(this.entities.getLockMode(account)).isEqualTo(LockModeType.PESSIMISTIC_WRITE);
		});
	}

	@Test
	void changeToADeletedRowFails() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			lockAfter("delete from Item");
			item.stock--;
			this.entities.merge(item);
		}));
		assertThat(column("select id from Item")).isEmpty();
	}

	@Test
	void bypassesTheSecondLevelCache() {
		this.entities.find(Price.class, 1L);
		assertThat(FACTORY.getCache().contains(Price.class, 1L)).isTrue();
		inTransaction(() -> {
			Price price = this.entities.find(Price.class, 1L);
			lockAfter("update Price set cents = 99");
			assertThat(price.cents).isEqualTo(99);
			lockAfter("delete from Price");
			assertThat(this.entities.find(Price.class, 1L)).isNull();
		});
	}

	@Test
	void reportsAnEntityWithItsOwnLoader(CapturedOutput output) {
		inTransaction(() -> {
			Legacy legacy = this.entities.find(Legacy.class, 1L);
			lock(1);
			assertThat(this.entities.find(Legacy.class, 1L)).isSameAs(legacy);
		});
		assertThat(output).contains("cannot reload entities of type " + Legacy.class.getName());
	}

	@Test
	void reloadsAllContextsWithoutATransaction() {
		assertReloadsBothContexts(aliasOfFactory(POOL));
	}

	@Test
	@Tag("full")
	void reloadsTheContextOfASecondFactory() {
		try (EntityManagerFactory other = factory("none", Rate.class)) {
			assertReloadsBothContexts(other);
		}
	}

	private void assertReloadsBothContexts(EntityManagerFactory other) {
		inView(FACTORY, (first) -> inView(other, (second) -> {
			Item item = first.find(Item.class, 1L);
			Rate rate = second.find(Rate.class, 1L);
			commit("update Rate set cents = 99; update Item set stock = 99");
			locked("any", () -> List.of(first.find(Item.class, 1L), second.find(Rate.class, 1L)));
			assertThat(List.of(rate.cents, item.stock)).containsOnly(99);
		}));
	}

	private void lockAfter(String writeOfLastHolder) {
		commit(writeOfLastHolder);
		lock("key" + Integer.toHexString(writeOfLastHolder.hashCode()));
	}

	/**
	 * Find all entities of the context again inside a lock, and return them from it.
	 */
	private void lock(Object key) {
		List<EntityKey> managed = Stream
			.of(this.entities.unwrap(SessionImplementor.class)
				.getPersistenceContextInternal()
				.reentrantSafeEntityEntries())
			.filter((each) -> each.getValue().isExistsInDatabase())
			.map((each) -> each.getValue().getEntityKey())
			.toList();
		locked(key.toString(),
				() -> managed.stream()
					.map((each) -> this.entities.find(each.getPersister().getMappedClass(), each.getIdentifier()))
					.toList());
	}

	private static Line line(long id, Basket basket) {
		Line line = new Line();
		line.id = id;
		line.basket = basket;
		return line;
	}

}

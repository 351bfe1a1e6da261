package io.distributedlock.transaction.hibernate;

import java.math.BigDecimal;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Consumer;

import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Diary;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Legacy;
import io.distributedlock.transaction.hibernate.Baskets.Line;
import io.distributedlock.transaction.hibernate.Baskets.Rate;
import io.distributedlock.transaction.hibernate.Baskets.Safe;
import io.distributedlock.transaction.hibernate.Baskets.Shop;
import io.distributedlock.transaction.hibernate.Baskets.Stall;
import org.hibernate.Hibernate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;

/**
 * Tests that locked code fails if its change to a stale entity would undo that of another
 * writer, and only then.
 */
@Tag("internals")
class LostUpdateGuardTests extends AbstractJpaTests {

	private static final Instant PRECISE = Instant.parse("2027-01-05T10:00:00.123456789Z");

	@Test
	void failsWithTheEntityAndTheRemedy() {
		for (String write : List.of("stock = 99", "sku = 'other'")) {
			assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
				Item item = this.entities.find(Item.class, 1L);
				commit("update Item set " + write);
				inLock(() -> item.stock--);
			}))
				.withMessageContainingAll("Baskets$Item with id '1'", "'test::any'", "Read it again inside the lock")
				.withMessageNotContaining("lost-update-guard");
		}
		assertThat(column("select sku || stock from Item")).containsExactly("other99");
	}

	@Test
	void failsForEachKindOfWrite() {
		for (Consumer<Item> write : List.<Consumer<Item>>of(this.entities::remove, (item) -> {
			item.stock--;
			this.entities.createQuery("from Item", Item.class).getResultList();
		}, (item) -> {
			item.stock--;
			this.entities.find(Item.class, 1L);
		}, (item) -> {
			Item copy = new Item();
			copy.id = item.id;
			this.entities.merge(copy);
		})) {
			assertThatExceptionOfType(RuntimeException.class).isThrownBy(() -> inTransaction(() -> {
				Item item = this.entities.find(Item.class, 1L);
				commit("update Item set stock = stock + 1");
				inLock(() -> write.accept(item));
			})).withMessageContaining("would undo");
		}
		assertThat(column("select stock from Item")).containsExactly("104");
	}

	@Test
	void failsForEachKindOfAttribute() {
		commit("insert into Shop (id, sales, sign) values (1, 0, 'open')");
		assertNotices(Item.class, "Item set stock = stock + 1", (item) -> item.sku = null);
		assertNotices(Basket.class, "Basket set city = 'Bern'", (basket) -> basket.address.city = "Rome");
		assertNotices(Line.class, "Line set amount = 7",
				(line) -> line.basket = this.entities.getReference(Basket.class, 2L));
		assertNotices(Line.class, "Line set basket_id = null", (line) -> line.amount++);
		assertNotices(Shop.class, "Shop set sales = 7", (shop) -> shop.sign.text = "closed");
	}

	private <T> void assertNotices(Class<T> type, String update, Consumer<T> change) {
		assertConflictIn(() -> {
			T entity = this.entities.find(type, 1L);
			commit("update " + update);
			inLock(() -> change.accept(entity));
		}).withMessageContaining("would undo");
	}

	@Test
	void failsForTheRemovalOfAProxyThatCascadesToAChangedChild() {
		assertThatRuntimeException().isThrownBy(() -> inTransaction(() -> {
			Basket proxy = this.entities.getReference(Basket.class, 1L);
			Hibernate.initialize(Hibernate.unproxy(proxy, Basket.class).lines);
			commit("update Line set amount = 7");
			inLock(() -> this.entities.remove(proxy));
		})).withMessageContainingAll("Baskets$Line", "would undo");
	}

	@Test
	void failsForTheRemovalOfAProxyWhoseRowHasChanged() {
		assertThatRuntimeException().isThrownBy(() -> inTransaction(() -> {
			Item proxy = this.entities.getReference(Item.class, 1L);
			Hibernate.initialize(proxy);
			commit("update Item set stock = 50");
			inLock(() -> this.entities.remove(proxy));
		})).withMessageContaining("would undo");
	}

	@Test
	void removesWhatTheLockedCodeHasReadItselfWithoutACheck() {
		inTransaction(() -> {
			this.entities.find(Rate.class, 1L);
			inLock(() -> {
				Item item = this.entities.find(Item.class, 1L);
				assertThat(queriesOf(() -> this.entities.remove(item))).isZero();
			});
		});
	}

	@Test
	void failsIfTheRowIsGone() {
		assertConflictIn(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("delete from Item");
			inLock(() -> item.stock--);
		});
	}

	@Test
	void failsForAnEntityThatCouldNotBeReloaded() {
		assertNotices(Legacy.class, "Legacy set cents = 50", (legacy) -> this.entities.find(Legacy.class, 1L).cents--);
	}

	@Test
	void ownBulkUpdateCountsAsAnotherWriter() {
		assertConflictIn(() -> {
			Item item = this.entities.find(Item.class, 1L);
			this.entities.createQuery("update Item set stock = 50").executeUpdate();
			inLock(() -> item.stock--);
		});
	}

	@Test
	void ignoresAColumnThatIsNeverUpdated() {
		commit("insert into Diary (id, pages) values (1, 0)");
		inTransaction(() -> {
			Diary diary = this.entities.find(Diary.class, 1L);
			commit("update Diary set author = 'Ann'");
			inLock(() -> diary.pages++);
		});
		assertThat(column("select author || pages from Diary")).containsExactly("Ann1");
	}

	@Test
	void ignoresALaterChangeOfTheCallerOnceThatOfTheLockedCodeIsWritten() {
		inView(FACTORY, (view) -> {
			Item item = this.entities.find(Item.class, 1L);
			inTransaction(() -> inLock(() -> item.stock--));
			commit("update Item set stock = 50");
			inTransaction(() -> item.stock--);
		});
		assertThat(column("select stock from Item")).containsExactly("98");
	}

	@Test
	void failsInTheTransactionThatFollowsTheLock() {
		inView(FACTORY, (view) -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			inLock(() -> item.stock--);
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> inTransaction(() -> this.entities.merge(item)));
		});
	}

	@Test
	void failsIfTheCallerHasChangedTheEntityToo() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			item.stock--;
			commit("update Item set stock = 50");
			inLock(() -> item.stock--);
		}));
	}

	@Test
	void failsIfAQueryHasFlushedStaleDataThatTheCodeThenChanges() {
		commit("insert into Shop (id, sales, sign) values (1, 0, 'open')");
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			this.entities.find(Shop.class, 1L);
			commit("update Shop set sales = 10");
			inLock(() -> this.entities.createQuery("from Shop", Shop.class).getSingleResult().sales++);
		})).withMessageContainingAll("Baskets$Shop with id '1'", "'test::any'", "equals");
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			this.entities.find(Item.class, 1L).sku = "renamed";
			commit("update Item set stock = 50");
			inLock(() -> this.entities.createQuery("from Item", Item.class).getSingleResult().stock--);
		})).withMessageContaining("before a query");
		assertThat(column("select sales from Shop union all select stock from Item")).containsExactly("10", "50");
	}

	@Test
	void flushBeforeAQueryPassesIfItUndoesNothingOrTheCodeOnlyReads() {
		commit("insert into Shop (id, sales, sign) values (1, 0, 'open')");
		inTransaction(() -> {
			this.entities.find(Shop.class, 1L);
			Item item = this.entities.find(Item.class, 1L);
			item.sku = "renamed";
			commit("update Item set stock = 50");
			inLock(() -> {
				this.entities.createQuery("from Item", Item.class).getSingleResult();
				this.entities.createQuery("from Shop", Shop.class).getSingleResult().sales++;
			});
			item.stock--;
		});
		assertThat(column("select sales from Shop union all select stock from Item")).containsExactly("1", "99");
	}

	@Test
	void dynamicUpdateFailsForAColumnThatHibernateAlwaysWrites() {
		commit("merge into Stall (id, cents, sign) values (1, 0, 'open')");
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			Stall stall = this.entities.find(Stall.class, 1L);
			commit("update Stall set sign = 'closed'");
			inLock(() -> stall.cents++);
		}));
		assertThat(column("select sign from Stall")).containsExactly("closed");
	}

	@Test
	void ignoresTheChangesOfTheCaller() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			item.stock--;
			assertThat(queriesOf(() -> inLock(this.entities::flush))).isOne();
			item.stock--;
		});
		assertThat(column("select stock from Item")).containsExactly("98");
	}

	@Test
	void passesWithOneQueryIfTheRowIsUnchanged() {
		commit("insert into Shop (id, sales, sign) values (1, 0, 'open')");
		inTransaction(() -> {
			Line line = this.entities.find(Line.class, 1L);
			Shop shop = this.entities.find(Shop.class, 1L);
			inLock(() -> {
				line.amount++;
				shop.sales++;
			});
			assertThat(queriesOf(this.entities::flush)).isEqualTo(4);
			this.entities.detach(shop);
			inLock(() -> line.amount++);
			assertThat(queriesOf(this.entities::flush)).isOne();
		});
	}

	@Test
	void dynamicUpdateFailsOnlyForItsOwnColumns() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			commit("update Basket set city = 'Bern'");
			inLock(() -> basket.total--);
		});
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			commit("update Basket set total = 50");
			basket.address.city = "Rome";
			this.entities.flush();
			inLock(() -> basket.total--);
		}));
		assertThat(column("select city || total from Basket")).containsExactly("Bern50");
	}

	@Test
	void roundingOfTheDatabaseIsNoChange() {
		inView(FACTORY, (view) -> {
			Diary diary = new Diary();
			diary.opened = PRECISE;
			diary.due = PRECISE.atOffset(ZoneOffset.ofHours(2));
			diary.closed = LocalDateTime.ofInstant(PRECISE, ZoneOffset.UTC);
			diary.alarm = LocalTime.ofInstant(PRECISE, ZoneOffset.UTC);
			diary.printed = Timestamp.from(PRECISE);
			diary.price = new BigDecimal("1.005");
			diary.code = "ab";
			diary.entries.add(PRECISE);
			diary.weight = 1.2345678f;
			inTransaction(() -> this.entities.persist(diary));
			// As MariaDB returns it
			commit("update Diary set weight = 1.23457");
			inLock(() -> inTransaction(() -> {
				diary.pages++;
				diary.entries.add(PRECISE.plusSeconds(1));
			}));
			assertThat(column("select entries from Diary_entries")).hasSize(2);
			commit("update Diary set opened = dateadd(millisecond, 1, opened)");
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> inLock(() -> inTransaction(() -> diary.pages++)));
		});
	}

	@Test
	void valueThatCannotBeComparedIsNoChange() {
		commit("merge into Safe (id, coins, code) values (1, 0, 'salt:1234')");
		inTransaction(() -> {
			Safe safe = this.entities.find(Safe.class, 1L);
			inLock(() -> assertThat(safe.coins).isZero());
			assertThat(queriesOf(this.entities::flush)).as("only Hibernate's own update").isOne();
		});
		inTransaction(() -> {
			Safe safe = this.entities.find(Safe.class, 1L);
			inLock(() -> safe.coins++);
		});
		assertThat(column("select coins from Safe")).containsExactly("1");
	}

	@Test
	void failsIfACollectionWouldLoseTheRowOfAnotherWriter() {
		commit("insert into Diary (id, pages) values (1, 0)");
		for (Consumer<Diary> write : List.<Consumer<Diary>>of((diary) -> diary.entries.add(PRECISE),
				(diary) -> diary.entries.clear(), (diary) -> diary.entries = List.of(PRECISE))) {
			assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inTransaction(() -> {
				Diary diary = this.entities.find(Diary.class, 1L);
				Hibernate.initialize(diary.entries);
				commit("insert into Diary_entries (Diary_id, entries) values (1, now())");
				inLock(() -> write.accept(diary));
			}));
		}
		assertThat(column("select entries from Diary_entries")).hasSize(3);
	}

	@Test
	void mapFailsOnlyForItsOwnKeys() {
		commit("""
				insert into Diary (id, pages) values (1, 0);
				insert into Diary_words (Diary_id, words, words_key) values (1, 1, 'a'), (1, 1, 'b')""");
		Consumer<String> count = (word) -> inTransaction(() -> {
			Diary diary = this.entities.find(Diary.class, 1L);
			Hibernate.initialize(diary.words);
			commit("update Diary_words set words = words + 1 where words_key = 'a'");
			inLock(() -> diary.words.merge(word, 1, Integer::sum));
		});
		count.accept("b");
		count.accept("c");
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> count.accept("a"));
		assertThat(column("select words from Diary_words order by words_key")).containsExactly("4", "2", "1");
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.List;
import java.util.function.IntFunction;

import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Label;
import io.distributedlock.transaction.hibernate.Baskets.Line;
import io.distributedlock.transaction.hibernate.Baskets.Receipt;
import io.distributedlock.transaction.hibernate.Baskets.Shop;
import io.distributedlock.transaction.hibernate.Baskets.Van;
import jakarta.persistence.FlushModeType;
import jakarta.persistence.Tuple;
import jakarta.persistence.TypedQuery;
import jakarta.persistence.criteria.CriteriaQuery;
import org.hibernate.CacheMode;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.query.Query;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.dao.DataRetrievalFailureException;
import org.springframework.transaction.UnexpectedRollbackException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests which reads and locks reload an entity, and which leave it as it is.
 */
@Tag("internals")
class ReloadLimitsTests extends AbstractJpaTests {

	@Test
	void eachKindOfResultIsReloaded() {
		List<Runnable> reads = List.of(() -> items().getResultList(), () -> items().getSingleResult(),
				() -> items().setMaxResults(1).setFirstResult(0).getResultList(), () -> ((Query<?>) items()).list(),
				() -> ((Query<?>) items()).uniqueResult(), () -> ((Query<?>) items()).getSingleResultOrNull(),
				() -> ((Query<?>) items()).uniqueResultOptional(),
				() -> this.entities.createQuery("select i.sku, i from Item i").getResultList(),
				() -> this.entities.createQuery("select i.sku, i from Item i", Tuple.class).getSingleResult());
		for (Runnable read : reads) {
			assertThat(isReloadedBy(() -> inLock(read))).as("read %d", reads.indexOf(read)).isTrue();
		}
	}

	@Test
	void criteriaQueryReloads() {
		CriteriaQuery<Item> query = FACTORY.getCriteriaBuilder().createQuery(Item.class);
		query.from(Item.class);
		assertThat(isReloadedBy(() -> inLock(() -> this.entities.createQuery(query).getResultList()))).isTrue();
	}

	@Test
	void queryThatSpringDataHasUnwrappedReloads() {
		assertThat(isReloadedBy(() -> inLock(() -> {
			TypedQuery<Item> query = items();
			assertThat(query.<Object>unwrap(null)).isInstanceOf(Query.class);
			query.getResultList();
		}))).isTrue();
	}

	@Test
	void nativeQueryReloadsNothing() {
		assertThat(isReloadedBy(
				() -> inLock(() -> this.entities.createNativeQuery("select * from Item", Item.class).getResultList())))
			.isFalse();
	}

	@Test
	void streamReloadsNothing() {
		assertThat(isReloadedBy(() -> inLock(() -> assertThat(items().getResultStream()).hasSize(1)))).isFalse();
	}

	@Test
	void followingAReferenceReloadsNothing() {
		commit("insert into Receipt (id, basket_id) values (1, 1)");
		inTransaction(() -> {
			basket();
			commit("update Basket set total = 50");
			inLock(() -> assertThat(this.entities.find(Receipt.class, 1L).basket.total).isEqualTo(100));
		});
	}

	@Test
	void elementsOfAManyToManyAreNotReloaded() {
		commit("insert into Shop (id, sales) values (1, 0); insert into Label (id, name) values (1, 'a'); insert into Shop_Label values (1, 1)");
		inTransaction(() -> {
			Label label = this.entities.find(Shop.class, 1L).labels.iterator().next();
			commit("update Label set name = 'b'");
			inLock(() -> this.entities.find(Shop.class, 1L));
			assertThat(label.name).isEqualTo("a");
		});
	}

	@Test
	void queryReloadsAProxyAndAChildBehindOne() {
		inTransaction(() -> {
			Basket proxy = this.entities.getReference(Basket.class, 1L);
			Line line = Hibernate.unproxy(this.entities.getReference(Line.class, 1L), Line.class);
			Hibernate.initialize(Hibernate.unproxy(proxy, Basket.class).lines);
			commit("update Basket set total = 50; update Line set amount = 7");
			inLock(() -> this.entities.createQuery("select b, b.remark from Basket b").getResultList());
			assertThat(List.of(proxy.total(), line.amount)).containsExactly(50, 7);
		});
	}

	@Test
	void reloadLeavesTheModesOfTheSession() {
		inTransaction(() -> {
			Session session = this.entities.unwrap(Session.class);
			session.setDefaultReadOnly(true);
			assertThat(isReloadedBy(() -> inLock(this::find))).isTrue();
			assertThat(
					List.<Object>of(session.getCacheMode(), this.entities.getFlushMode(), session.isDefaultReadOnly()))
				.containsExactly(CacheMode.NORMAL, FlushModeType.AUTO, true);
		});
	}

	@Test
	void entityThatTheCallerHasRefreshedIsReloadedUnderTheNextLock() {
		inTransaction(() -> {
			find();
			inLock(this::find);
			this.entities.refresh(find());
			assertThat(isReloadedBy(() -> locked("next", this::find))).isTrue();
		});
	}

	@Test
	void failedReloadMarksTheTransactionForRollback() {
		assertThatExceptionOfType(UnexpectedRollbackException.class).isThrownBy(() -> inTransaction(() -> {
			find();
			commit("update Item set sku = 'broken'");
			assertThatExceptionOfType(DataRetrievalFailureException.class)
				.isThrownBy(() -> this.locks.acquire(LockSpec.of("item", 1)));
		}));
	}

	@Test
	void lockInAFailedTransactionSendsNoQuery() {
		this.transaction.executeWithoutResult((status) -> {
			find();
			this.entities.unwrap(SessionImplementor.class).markForRollbackOnly();
			status.setRollbackOnly();
			assertThat(queriesOf(() -> this.locks.execute(LockSpec.of("item", 1), (lease) -> find()))).isZero();
		});
	}

	@Test
	void readAfterTheReleaseReloadsNothing() {
		assertThat(isReloadedBy(() -> {
			TypedQuery<Item> query = locked("any", this::items);
			query.getResultList();
			items().getResultList();
			find();
		})).isFalse();
	}

	@Test
	void lockThatBelongsToNoThreadReloadsNothing() {
		assertThat(isReloadedBy(() -> {
			try (LockLease lease = this.locks.acquireAsync(LockSpec.of("item", 1)).join()) {
				find();
			}
		})).isFalse();
	}

	@Test
	void codeUnderSeveralLocksReloads() {
		assertThat(isReloadedBy(() -> {
			try (LockLeases leases = this.locks.acquireAll(List.of(LockSpec.of("a"), LockSpec.of("b")))) {
				find();
			}
		})).isTrue();
	}

	@Test
	void outerCodeReloadsAfterAnInnerLockHasEnded() {
		assertThat(isReloadedBy(() -> inLock(() -> {
			this.locks.acquire(LockSpec.of("inner")).release();
			find();
		}))).isTrue();
	}

	@Test
	void innerLockReloadsWhatTheOuterCodeHasRead() {
		inTransaction(() -> inLock(() -> {
			find();
			commit("update Item set stock = 50");
			assertThat(locked("inner", this::find).stock).isEqualTo(50);
		}));
	}

	@Test
	void entityThatWasReadUnderTheLockIsNotReloadedWhenItIsEnteredAgain() {
		inTransaction(() -> {
			inLock(this::find);
			assertThat(queriesOf(() -> inLock(this::find))).isZero();
		});
	}

	@Test
	void olderLockThatIsEnteredInsideANewerOneReloads() {
		inTransaction(() -> {
			basket();
			inLock(this::find);
			assertThat(isReloadedBy(() -> locked("newer", () -> locked("any", this::find)))).isTrue();
		});
	}

	@Test
	void newerLockThatIsEnteredAgainInsideAnOlderOneReloads() {
		inTransaction(() -> {
			basket();
			inLock(() -> assertThat(isReloadedBy(() -> {
				locked("newer", this::basket);
				locked("newer", this::find);
			})).isTrue());
		});
	}

	@Test
	void callThatEntersOneLockAgainAndAcquiresAnotherReloads() {
		inTransaction(() -> {
			basket();
			inLock(() -> assertThat(isReloadedBy(() -> {
				try (LockLeases leases = this.locks
					.acquireAll(List.of(LockSpec.of("test", "any"), LockSpec.of("new")))) {
					find();
				}
			})).isTrue());
		});
	}

	@Test
	void namedEntityStaysStaleIfItIsReadOnly() {
		assertThat(isReloadedBy(() -> {
			this.entities.unwrap(Session.class).setReadOnly(find(), true);
			this.locks.acquire(LockSpec.of("item", 1)).release();
		})).isFalse();
	}

	@Test
	void namedEntityStaysStaleIfItsCollectionIsStaleOrItsRowIsGone() {
		for (String write : List.of("update Basket set total = 50; delete from Line where id = 2",
				"delete from Line; delete from Basket")) {
			inTransaction(() -> {
				Basket basket = basket();
				int total = basket.total;
				List<Line> lines = List.copyOf(basket.lines);
				commit(write);
				this.locks.acquire(LockSpec.of("basket", 1)).release();
				assertThat(basket.total).isEqualTo(total);
				assertThat(basket.lines).containsExactlyElementsOf(lines);
			});
		}
	}

	@Test
	void namedEntityWithoutAnEmbeddableStaysStaleIfItsCollectionIsStale() {
		commit("insert into Shop (id, sales) values (1, 0); insert into Label (id, name) values (1, 'a')");
		inTransaction(() -> {
			Shop shop = this.entities.find(Shop.class, 1L);
			Hibernate.initialize(shop.labels);
			commit("update Shop set sales = 1; insert into Shop_Label values (1, 1)");
			this.locks.acquire(LockSpec.of("shop", 1)).release();
			assertThat(shop.sales).isZero();
		});
	}

	@Test
	void namedEntityIsReloadedOnTheConnectionThatARouterHasChosen() {
		inView(aliasWithRouter(), (view) -> {
			view.getTransaction().begin();
			Item item = view.find(Item.class, 1L);
			IntFunction<Integer> stockAfter = (stock) -> {
				commit("update Item set stock = " + stock);
				this.locks.acquire(LockSpec.of("item", 1)).release();
				return item.stock;
			};
			assertThat(stockAfter.apply(50)).isEqualTo(50);
			view.getTransaction().commit();
			assertThat(stockAfter.apply(40)).isEqualTo(40);
			view.getTransaction().begin();
			assertThat(stockAfter.apply(30)).as("a later transaction may have another database").isEqualTo(40);
			view.getTransaction().commit();
		});
	}

	@Test
	void reloadOfANamedEntityReturnsTheConnectionThatItTook() {
		inView(FACTORY, (view) -> {
			Item item = find();
			disconnect(view);
			int active = POOL.getHikariPoolMXBean().getActiveConnections();
			commit("update Item set stock = 50");
			this.locks.acquire(LockSpec.of("item", 1)).release();
			assertThat(item.stock).isEqualTo(50);
			assertThat(POOL.getHikariPoolMXBean().getActiveConnections()).isEqualTo(active);
		});
	}

	@Test
	void keyNamesAnEntityByEachSpellingOfItsClassOrEntityName() {
		commit("insert into DeliveryVan (plate, miles) values ('a', 0)");
		inTransaction(() -> {
			Van van = this.entities.find(Van.class, "a");
			for (String name : List.of("van", "vehicle", "DeliveryVan", "delivery-van", "delivery_van")) {
				int before = van.miles;
				commit("update DeliveryVan set miles = miles + 1");
				this.locks.acquire(LockSpec.of(name, "a")).release();
				assertThat(van.miles).as(name).isEqualTo(before + 1);
			}
		});
	}

	@Test
	void anyKeyOfSeveralLocksNamesAnEntity() {
		assertThat(isReloadedBy(() -> this.locks
			.acquireAll(List.of(LockSpec.of("basket", 1), LockSpec.of("item", 1), LockSpec.of("rate", 1)))
			.close())).isTrue();
	}

	/**
	 * Return whether some code brings an item up to date that another writer has changed
	 * since the transaction read it.
	 */
	private boolean isReloadedBy(Runnable code) {
		return this.transaction.execute((status) -> {
			Item item = find();
			int before = item.stock;
			commit("update Item set stock = stock - 1");
			code.run();
			return item.stock != before;
		});
	}

	private Item find() {
		return this.entities.find(Item.class, 1L);
	}

	private Basket basket() {
		return this.entities.find(Basket.class, 1L);
	}

	private TypedQuery<Item> items() {
		return this.entities.createQuery("from Item", Item.class);
	}

}

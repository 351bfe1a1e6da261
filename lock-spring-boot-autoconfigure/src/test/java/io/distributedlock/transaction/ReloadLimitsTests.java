package io.distributedlock.transaction;

import java.util.List;

import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import io.distributedlock.transaction.Baskets.Item;
import io.distributedlock.transaction.Baskets.Van;
import jakarta.persistence.Tuple;
import jakarta.persistence.TypedQuery;
import jakarta.persistence.criteria.CriteriaQuery;
import org.hibernate.query.Query;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests which reads and locks reload an entity, and which leave it as it is.
 */
@Tag("internals")
class ReloadLimitsTests extends AbstractJpaTests {

	@Test
	void eachKindOfResultIsReloaded() {
		List<Runnable> reads = List.of(() -> items().getResultList(), () -> items().getSingleResult(),
				() -> items().setMaxResults(1).setFirstResult(0).getResultList(),
				() -> ((Query<?>) items()).list(), () -> ((Query<?>) items()).uniqueResult(),
				() -> ((Query<?>) items()).getSingleResultOrNull(), () -> ((Query<?>) items()).uniqueResultOptional(),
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
	void nativeQueryReloadsNothing() {
		assertThat(isReloadedBy(() -> inLock(() -> this.entities.createNativeQuery("select * from Item", Item.class).getResultList()))).isFalse();
	}

	@Test
	void streamReloadsNothing() {
		assertThat(isReloadedBy(() -> inLock(() -> assertThat(items().getResultStream()).hasSize(1)))).isFalse();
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
		assertThat(isReloadedBy(() -> this.locks.acquireAll(List.of(LockSpec.of("basket", 1), LockSpec.of("item", 1), LockSpec.of("rate", 1))).close())).isTrue();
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

	private TypedQuery<Item> items() {
		return this.entities.createQuery("from Item", Item.class);
	}

}

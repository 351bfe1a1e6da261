package io.distributedlock.transaction.hibernate;

import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Baskets.Price;
import io.distributedlock.transaction.hibernate.Clubs.Voucher;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a comparison of rows neither reads nor fills the second-level cache.
 */
@Tag("internals")
class CachedEntitiesTests extends AbstractJpaTests {

	@BeforeEach
	void deleteVouchers() {
		commit("delete from Voucher");
	}

	@Test
	void resultsOfAQueryAreComparedWithTheirRows() {
		commit("insert into Price (id, cents) values (2, 100)");
		inTransaction(this::prices);
		inTransaction(() -> {
			prices();
			commit("update Price set cents = 50");
			inLock(() -> prices().get(0).cents--);
		});
		assertThat(column("select cents from Price order by id")).containsExactly("49", "50");
	}

	@Test
	void retrySavesTheEntitiesOfARolledBackTransaction() {
		Runnable save = () -> {
			this.entities.merge(price(2));
			this.entities.merge(price(3));
			inLock(this::prices);
		};
		rollBack(save);
		assertThat(this.entities.find(Price.class, 2L)).isNull();
		inTransaction(save);
		assertThat(column("select id from Price")).hasSize(3);
	}

	@Test
	void namedEntityOfARolledBackTransactionIsNotFound() {
		Voucher voucher = new Voucher();
		rollBack(() -> saveAndLock(voucher));
		assertThat(this.entities.find(Voucher.class, voucher.id)).isNull();
	}

	@Test
	@SuppressWarnings("deprecation")
	void naturalIdOfARolledBackTransactionLeadsToTheRowOfTheRetry() {
		rollBack(() -> saveAndLock(new Voucher()));
		Voucher saved = new Voucher();
		inTransaction(() -> saveAndLock(saved));
		inTransaction(() -> assertThat(
				this.entities.unwrap(Session.class).bySimpleNaturalId(Voucher.class).loadOptional("spring"))
			.map((voucher) -> voucher.id)
			.contains(saved.id));
	}

	@Test
	void deletedRowIsEvictedForItsTenant() {
		try (Session earlier = sessionOfTenant()) {
			earlier.find(Price.class, 1L);
		}
		try (Session session = sessionOfTenant()) {
			TransactionSynchronizationManager.bindResource(FACTORY, new EntityManagerHolder(session));
			session.find(Price.class, 1L);
			commit("delete from Price");
			inLock(() -> assertThat(session.find(Price.class, 1L)).isNull());
		}
		finally {
			TransactionSynchronizationManager.unbindResource(FACTORY);
		}
	}

	private static Session sessionOfTenant() {
		return FACTORY.unwrap(SessionFactory.class).withOptions().tenantIdentifier((Object) "a").openSession();
	}

	private void saveAndLock(Voucher voucher) {
		this.entities.persist(voucher);
		this.entities.flush();
		this.locks.acquire(LockSpec.of("voucher", voucher.id)).release();
	}

	private void rollBack(Runnable code) {
		this.transaction.executeWithoutResult((status) -> {
			code.run();
			status.setRollbackOnly();
		});
	}

	private List<Price> prices() {
		return this.entities.createQuery("from Price order by id", Price.class).getResultList();
	}

	private static Price price(long id) {
		Price price = new Price();
		price.id = id;
		return price;
	}

}

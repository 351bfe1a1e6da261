package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.util.function.BiConsumer;
import java.util.function.Predicate;

import io.distributedlock.DistributedLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import org.hibernate.Session;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the up-front reload under open-in-view, if the locked method begins a
 * transaction. A copy of the table stands for a replica, or for what a view shows without
 * a tenant.
 */
@Tag("internals")
class ReloadBeforeOwnTransactionTests extends AbstractJpaTests {

	private static AnnotationConfigApplicationContext application;

	@BeforeAll
	static void start() {
		application = new AnnotationConfigApplicationContext();
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(application);
		application.registerBean(JpaTransactionManager.class, () -> new JpaTransactionManager(FACTORY));
		application.register(Shop.class, Transactions.class, DistributedLockAutoConfiguration.class);
		application.refresh();
	}

	@AfterAll
	static void close() {
		application.close();
	}

	@BeforeEach
	void copyTable() {
		commit("create table CopiedItem as select * from Item");
	}

	@AfterEach
	void dropCopy() {
		commit("drop table CopiedItem");
	}

	@Test
	void reloadIsNotRoutedToALaggingReplica() {
		inRequest((shop, item) -> {
			commit("update Item set stock = 50");
			readCopyIf((session) -> session.doReturningWork(Connection::getAutoCommit));
			shop.sell(item, () -> item.stock--);
		});
		assertThat(row()).isEqualTo("sku-a1 49");
	}

	@Test
	void valueThatIsMaskedWithoutATenantIsNotStored() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> inRequest((shop, item) -> {
			maskOutsideTransactions();
			shop.sell(item, () -> item.stock--);
		})).withMessageContainingAll("Baskets$Item", "tenant", "Find the entity by its id");
		assertThat(row()).isEqualTo("sku-a1 100");
	}

	@Test
	void findRestoresAMaskedValue() {
		inRequest((shop, item) -> {
			maskOutsideTransactions();
			shop.sell(item, () -> this.entities.find(Item.class, 1L).stock--);
		});
		assertThat(row()).isEqualTo("sku-a1 99");
	}

	@Test
	void valueThatAnUpdateQuerySetsBackIsNotTakenForAMaskedOne() {
		sellAfter(() -> this.entities.createQuery("update Item set stock = 100").executeUpdate());
	}

	@Test
	void valueThatAnInnerTransactionSetsBackIsNotTakenForAMaskedOne() {
		sellAfter(() -> {
			this.transaction.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
			inTransaction(() -> this.entities.find(Item.class, 1L).stock = 100);
		});
	}

	private void sellAfter(Runnable settingBack) {
		inRequest((shop, item) -> {
			commit("update Item set stock = 50");
			shop.sell(item, () -> {
				settingBack.run();
				item.stock--;
			});
		});
		assertThat(row()).isEqualTo("sku-a1 49");
	}

	private void maskOutsideTransactions() {
		commit("update CopiedItem set sku = '***'");
		readCopyIf((session) -> !TransactionSynchronizationManager.isActualTransactionActive());
	}

	private void readCopyIf(Predicate<Session> condition) {
		Session session = this.entities.unwrap(Session.class);
		beforeEachStatement((sql) -> condition.test(session) ? sql.replace(" Item ", " CopiedItem ") : sql);
	}

	private void inRequest(BiConsumer<Shop, Item> request) {
		inView(FACTORY, (view) -> request.accept(application.getBean(Shop.class), view.find(Item.class, 1L)));
	}

	private static String row() {
		return column("select sku || ' ' || stock from Item").get(0);
	}

	@EnableTransactionManagement
	static class Transactions {

	}

	static class Shop {

		@DistributedLock(name = "shop")
		@Transactional
		void sell(Item item, Runnable code) {
			code.run();
		}

	}

}

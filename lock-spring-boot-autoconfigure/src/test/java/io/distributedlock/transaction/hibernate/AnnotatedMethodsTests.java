package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.autoconfigure.ConfiguredTransactions;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.transaction.hibernate.Baskets.Account;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Baskets.Rate;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.hibernate.Session;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests what annotated methods reload and report, and the properties that change it.
 */
class AnnotatedMethodsTests extends AbstractJpaTests {

	private static ConfigurableApplicationContext application;

	@BeforeAll
	static void startOnce() {
		application = start();
	}

	@AfterAll
	static void close() {
		application.close();
	}

	@Test
	void reportsEachMethodAndEntityTypeOnce(CapturedOutput output) {
		run((shop) -> {
			for (int i = 0; i < 2; i++) {
				inView(FACTORY, (view) -> {
					Basket basket = this.entities.find(Basket.class, 1L);
					basket.total--;
					shop.sell(basket);
					Item item = this.entities.find(Item.class, 1L);
					item.stock--;
					shop.sell(List.of(basket, item));
					shop.refund();
					shop.read(() -> this.entities.find(Item.class, 1L));
				});
			}
		});
		assertThat(output.getAll().lines().filter((line) -> line.contains(WARNING))).hasSize(3)
			.filteredOn((line) -> line.contains("Shop.sell"))
			.hasSize(2);
	}

	@Test
	void reportsDetachedArgumentsButDoesNotRefuseThem(CapturedOutput output) {
		run((shop) -> {
			shop.sell(new Account());
			inTransaction(() -> shop.sell(this.entities.find(Item.class, 1L)));
			assertThat(output).doesNotContain(WARNING);
			shop.sell(this.entities.find(Item.class, 1L));
			shop.sell(List.of(this.entities.find(Rate.class, 1L)));
			Basket proxy = this.entities.getReference(Basket.class, 1L);
			inTransaction(() -> shop.sell(proxy));
		}, "stale-reads=fail");
		for (Class<?> type : List.of(Item.class, Rate.class, Basket.class)) {
			assertThat(output).contains("detached entity of type " + type.getName() + ",", "pass its id");
		}
	}

	@Test
	void refusesOnlyWhatItCannotReload() {
		run((shop) -> inView(FACTORY, (view) -> {
			Item item = this.entities.find(Item.class, 1L);
			shop.sell(item);
			item.stock--;
			shop.refund();
			assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> shop.sell(item))
				.withMessageContainingAll("Shop.sell", "Baskets$Item");
			assertThat(LockLease.current()).isEmpty();
		}), "stale-reads=fail");
	}

	@Test
	void guardIsOnByDefault() {
		run((shop) -> assertConflictIn(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			shop.read(() -> item.stock--);
		}));
	}

	@Test
	void reportsEntitiesIfTheReloadIsOff(CapturedOutput output) {
		run((shop) -> inTransaction(() -> {
			this.entities.find(Item.class, 1L);
			assertThat(queriesOf(shop::refund)).isZero();
		}), "reload-entities=false");
		assertThat(output).contains("Baskets$Item, and 'distributed-lock.transaction.reload-entities' is false");
	}

	@Test
	void reloadsOnlyTheArgument(CapturedOutput output) {
		commit("insert into Item (id, stock) select x, 100 from system_range(2, 30)");
		run((shop) -> inTransaction(() -> {
			Item item = this.entities.createQuery("from Item", Item.class).getResultList().get(25);
			commit("update Item set stock = 99");
			assertThat(queriesOf(() -> shop.sell(item))).isOne();
			assertThat(item.stock).isEqualTo(99);
		}));
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void reloadsArgumentsInContainersAndBehindProxies() {
		List<Function<Basket, Object>> arguments = List.of((basket) -> basket, Optional::of,
				(basket) -> new Basket[] { basket }, (basket) -> Arrays.asList(null, basket),
				(basket) -> new HashSet<>(Set.of(basket)));
		run((shop) -> arguments.forEach((argument) -> inTransaction(() -> {
			Basket proxy = this.entities.getReference(Basket.class, 1L);
			int before = proxy.total();
			commit("update Basket set total = total - 1");
			shop.sell(argument.apply(proxy));
			assertThat(proxy.total()).isEqualTo(before - 1);
		})));
	}

	@Test
	void loadsNoArgumentThatIsLazy() {
		run((shop) -> inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			Item proxy = this.entities.getReference(Item.class, 1L);
			assertThat(queriesOf(() -> Arrays.asList(basket.lines, proxy, null).forEach(shop::sell))).isZero();
		}));
	}

	@Test
	void reloadsTheArgumentOfACallThatEntersItsLockAgain() {
		run((shop) -> inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			assertThat(shop.read(() -> {
				shop.sell(item);
				return item.stock;
			})).isEqualTo(50);
		}));
	}

	@Test
	void entityThatAMethodReturnsStaysCurrent() {
		run((shop) -> inTransaction(() -> {
			this.entities.find(Account.class, 900L);
			commit("update Account set balance = 50, version = 1");
			assertThat(shop.read(() -> this.entities.find(Account.class, 900L)).balance).isEqualTo(50);
		}));
	}

	@Test
	void methodWithItsOwnTransactionLeavesTheEntitiesOfItsCallerAlone(CapturedOutput output) {
		run((shop) -> inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			shop.sellApart(item);
			assertThat(item.stock).isEqualTo(100);
		}));
		assertThat(output).contains("detached entity of type " + Item.class.getName());
	}

	@Test
	void acceptsASnapshotThatTheMethodSuspends() {
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		run((shop) -> assertThatNoException().isThrownBy(() -> inTransaction(() -> shop.sellApart(1))),
				"stale-reads=fail");
	}

	@Test
	void entityStaysStaleIfTheReloadIsOff() {
		run((shop) -> inTransaction(() -> {
			this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			assertThat(shop.read(() -> this.entities.find(Item.class, 1L)).stock).isEqualTo(100);
		}), "reload-entities=false");
	}

	@Test
	void reportsAnotherProvider(CapturedOutput output) {
		EntityManagerFactory factory = mock();
		EntityManager entityManager = mock();
		given(factory.createEntityManager()).willReturn(entityManager);
		given(entityManager.isOpen()).willReturn(true);
		given(entityManager.getDelegate()).willReturn(entityManager);
		run((shop) -> inView(factory, (view) -> shop.refund()));
		assertThat(output).contains("Shop.refund", "another provider", "before the request first uses the database");
	}

	@Test
	void warnsOfASnapshotOnceWhateverTheTransactionHasRead(CapturedOutput output) {
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		run((shop) -> {
			inTransaction(() -> {
				this.entities.createQuery("select count(*) from Item").getSingleResult();
				shop.read(() -> this.entities.find(Item.class, 1L));
			});
			assertThat(output).containsOnlyOnce(WARNING).contains("Shop.read", "as of the first read");
			for (Class<?> type : List.of(Rate.class, Item.class)) {
				inTransaction(() -> {
					this.entities.find(type, 1L);
					shop.refund();
				});
			}
		}, "stale-reads=warn");
		assertThat(output).containsOnlyOnce("Shop.refund");
	}

	@Test
	void refusesASnapshotOfATransactionThatUsesNoEntities() {
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		run((shop) -> assertThatExceptionOfType(IllegalTransactionStateException.class)
			.isThrownBy(() -> inTransaction(shop::refund))
			.withMessageContainingAll("Shop.refund", "as of the first read"));
	}

	@Test
	void refusesASnapshot() {
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		run((shop) -> assertThatExceptionOfType(IllegalTransactionStateException.class)
			.isThrownBy(() -> inTransaction(() -> {
				this.entities.find(Item.class, 1L);
				shop.refund();
			}))
			.withMessageContainingAll("Shop.refund", "as of the first read"), "stale-reads=fail");
	}

	@Test
	void doesNotRefuseAListenerWhoseExceptionSpringWouldSwallow() {
		List<String> mails = new ArrayList<>();
		run((shop) -> inView(FACTORY, (view) -> {
			view.unwrap(Session.class).doWork((connection) -> {
				connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
				connection.setAutoCommit(false);
			});
			TransactionSynchronization listener = new TransactionSynchronization() {

				@Override
				public void afterCompletion(int status) {
					shop.read(() -> mails.add("sent"));
				}

			};
			inTransaction(() -> TransactionSynchronizationManager.registerSynchronization(listener));
		}));
		assertThat(mails).containsExactly("sent");
	}

	@Test
	void lastWriteWinsWithoutTheGuard() {
		run((shop) -> inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			commit("update Item set stock = 50");
			shop.read(() -> {
				item.stock = 7;
				return item;
			});
		}), "lost-update-guard=false");
		assertThat(column("select stock from Item")).containsExactly("7");
	}

	@Test
	void lastWriteWinsWithoutTheGuardEvenIfAQueryHasFlushedStaleData() {
		run((shop) -> inTransaction(() -> {
			this.entities.find(Item.class, 1L).sku = "renamed";
			commit("update Item set stock = 50");
			shop.read(() -> this.entities.createQuery("from Item", Item.class).getSingleResult().stock--);
		}), "lost-update-guard=false");
		assertThat(column("select stock from Item")).containsExactly("99");
	}

	@Test
	void refusesASnapshotThatAQueryBeganWithoutAutoCommit(CapturedOutput output) {
		run((shop) -> inView(FACTORY, (view) -> {
			view.unwrap(Session.class)
				.doWork((connection) -> connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ));
			shop.refund();
			assertThat(output).doesNotContain(WARNING);
			view.unwrap(Session.class).doWork((connection) -> connection.setAutoCommit(false));
			assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(shop::refund)
				.withMessageContainingAll("whose connection has no auto-commit",
						"before the request first uses the database");
		}));
	}

	/**
	 * Run a scenario with new hooks, which have the given properties and have not
	 * reported anything yet.
	 */
	private void run(Consumer<Shop> scenario, String... properties) {
		application.getBean(LockTemplate.class)
			.setTransactionHooks(ConfiguredTransactions.create(application, prefixed(properties)));
		scenario.accept(application.getBean(Shop.class));
	}

	private static ConfigurableApplicationContext start(String... properties) {
		AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
		prefixed(properties).and("distributed-lock.store=memory").applyTo(context);
		context.getBeanFactory().registerSingleton("entityManagerFactory", FACTORY);
		context.register(Shop.class, Transactions.class, DistributedLockAutoConfiguration.class);
		context.refresh();
		return context;
	}

	private static TestPropertyValues prefixed(String... properties) {
		return TestPropertyValues.of(Stream.of(properties).map("distributed-lock.transaction."::concat));
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	static class Transactions {

		@Bean
		JpaTransactionManager transactionManager() {
			return new JpaTransactionManager(FACTORY);
		}

	}

	static class Shop {

		@DistributedLock(name = "shop")
		void sell(Object goods) {
		}

		@DistributedLock(name = "shop")
		void refund() {
		}

		@DistributedLock(name = "shop")
		<T> T read(Supplier<T> query) {
			return query.get();
		}

		@DistributedLock(name = "shop")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void sellApart(Object goods) {
		}

	}

}

package io.distributedlock.recipes.outermost;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;

/**
 * Follows the first rule of {@code docs/transactions.md}, with the default isolation of
 * MySQL.
 */
@Tag("full")
@SpringBootTest(classes = OutermostLockTests.Application.class, webEnvironment = WebEnvironment.NONE,
		properties = { "spring.datasource.generate-unique-name=true", "distributed-lock.wait-time=0",
				"spring.datasource.hikari.transaction-isolation=TRANSACTION_REPEATABLE_READ" })
@AutoConfigureTestLocks
class OutermostLockTests {

	@Autowired
	private Checkout checkout;

	@Autowired
	private JdbcClient database;

	@BeforeEach
	void createTables() {
		this.database.sql("""
				drop table if exists product, purchase;
				create table product (id bigint, stock int) as select 1, 5;
				create table purchase (customer bigint, product bigint)""").update();
	}

	@Test
	void callerWithTheSameLockSells() {
		this.checkout.order(7, 1);
		assertThat(this.database.sql("select stock from product").query(Integer.class).single()).isEqualTo(4);
		assertThat(this.database.sql("select customer from purchase").query(Long.class).list()).containsExactly(7L);
	}

	@Test
	void callerWithoutTheLockIsRefused() {
		assertThatRuntimeException().isThrownBy(() -> this.checkout.orderWithoutTheLock(7, 1))
			.withMessageContaining("product::1");
		assertThat(this.database.sql("select customer from purchase").query(Long.class).list()).isEmpty();
	}

	@Test
	void otherCallersOfTheInnerMethodStillTakeTheLock(@Autowired Shop shop, @Autowired TestLocks locks) {
		locks.holdElsewhere("product::1");
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> shop.sell(1));
	}

	@EnableAutoConfiguration
	@Import({ Checkout.class, Orders.class, Shop.class })
	static class Application {

	}

	public static class Checkout {

		private final Orders orders;

		private final Shop shop;

		Checkout(Orders orders, Shop shop) {
			this.orders = orders;
			this.shop = shop;
		}

		@DistributedLock(name = "product", key = "#productId", fenced = true)
		@Transactional
		public void order(long customerId, long productId) {
			this.orders.add(customerId, productId);
			this.shop.sell(productId);
		}

		@Transactional
		public void orderWithoutTheLock(long customerId, long productId) {
			this.orders.add(customerId, productId);
			this.shop.sell(productId);
		}

	}

	record Orders(JdbcClient database) {

		void add(long customerId, long productId) {
			this.database.sql("insert into purchase values (?, ?)").params(customerId, productId).update();
		}

	}

	public static class Shop {

		private final JdbcClient database;

		Shop(JdbcClient database) {
			this.database = database;
		}

		@DistributedLock(name = "product", key = "#id", fenced = true)
		@Transactional
		public void sell(long id) {
			this.database.sql("update product set stock = stock - 1 where id = ?").param(id).update();
		}

	}

}

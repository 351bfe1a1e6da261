package io.distributedlock.recipes.keys;

import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLeases;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.OnContention;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.annotation.AliasFor;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests the manual's composed annotation, and the mistakes that it warns of.
 */
@Tag("full")
@SpringBootTest(webEnvironment = WebEnvironment.NONE, properties = "distributed-lock.wait-time=0")
@AutoConfigureTestLocks
class StockLockTests {

	@Autowired
	private Stock stock;

	@Autowired
	private TestLocks locks;

	@Test
	void annotationLocksItsKeys() {
		assertThat(this.stock.sell(7, null)).containsExactly("stock::7");
		assertThat(this.stock.move(2, 1, null)).containsExactly("stock::1", "stock::2");
	}

	@Test
	void annotationIsFenced() {
		assertThatIllegalStateException().isThrownBy(() -> this.stock.sellWithoutTransaction(7))
			.withMessageContaining("fenced");
	}

	@Test
	void fallbackRunsAfterTheWaitTimeOfTheAnnotation() {
		assertThat(this.stock.reserve(7)).isZero();
		this.locks.holdElsewhere("stock::7");
		assertThat(this.stock.reserve(7)).isGreaterThan(Duration.ofSeconds(1));
	}

	@Test
	void repeatedAnnotationTakesEachLock() {
		assertThat(this.stock.merge(2, 1, null)).containsExactly("cart::1", "cart::2");
	}

	@Test
	void directAnnotationBesideItIsASecondLock() {
		assertThat(this.stock.sellBesideADirectLock(7, null)).containsExactly("stock", "stock::7");
	}

	@Test
	void annotationMayCarryTwoLocks() {
		assertThat(this.stock.withTwoLocks(7, null)).containsExactly("cart::7", "stock::7");
	}

	@Test
	void wrongKeyFailsTheStartup() {
		new ApplicationContextRunner().withUserConfiguration(WithTestLocks.class)
			.withBean(WrongKey.class)
			.run((context) -> assertThat(context).getFailure().hasStackTraceContaining("#sku"));
	}

	@Test
	void nothingIsLockedWithoutRuntimeRetention() {
		assertThat(this.stock.withoutRetention(7, null)).isEmpty();
	}

	@Test
	void keyIsIgnoredWithoutAnAlias() {
		assertThat(this.stock.withoutAlias(7, null)).containsExactly("stock");
	}

	@Test
	@Timeout(60)
	void emptyDefaultOfAnAliasUndoesTheWaitTime() {
		this.locks.holdElsewhere("stock");
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(this.stock::withEmptyDefault);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	@Import(Stock.class)
	static class Application {

		@Bean
		PlatformTransactionManager transactionManager() {
			return new JdbcTransactionManager(
					new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2).generateUniqueName(true).build());
		}

	}

	@AutoConfigureTestLocks
	static class WithTestLocks {

	}

	static class Stock {

		@StockLock("#id")
		@Transactional
		List<String> sell(long id, LockLeases leases) {
			return Held.keys(leases);
		}

		@StockLock("{#from, #to}")
		@Transactional
		List<String> move(long from, long to, LockLeases leases) {
			return Held.keys(leases);
		}

		@StockLock("#id")
		void sellWithoutTransaction(long id) {
		}

		@StockLock(value = "#id", onContention = OnContention.FALLBACK, fallback = "later")
		@Transactional
		Duration reserve(long id) {
			return Duration.ZERO;
		}

		Duration later(long id, LockNotAcquiredException ex) {
			return ex.getWaited();
		}

		@CartLock("#from")
		@CartLock("#to")
		List<String> merge(long from, long to, LockLeases leases) {
			return Held.keys(leases);
		}

		@StockLock("#id")
		@DistributedLock(name = "stock", waitTime = "9s")
		@Transactional
		List<String> sellBesideADirectLock(long id, LockLeases leases) {
			return Held.keys(leases);
		}

		@TwoLocks
		List<String> withTwoLocks(long id, LockLeases leases) {
			return Held.keys(leases);
		}

		@WithoutRetention("#id")
		List<String> withoutRetention(long id, LockLeases leases) {
			return Held.keys(leases);
		}

		@WithoutAlias("#id")
		List<String> withoutAlias(long id, LockLeases leases) {
			return Held.keys(leases);
		}

		@WithEmptyDefault
		void withEmptyDefault() {
		}

	}

	static class WrongKey {

		@CartLock("#sku")
		void add(long id) {
		}

	}

	@Retention(RetentionPolicy.RUNTIME)
	@Repeatable(CartLocks.class)
	@DistributedLock(name = "cart")
	@interface CartLock {

		@AliasFor(annotation = DistributedLock.class, attribute = "key")
		String value();

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface CartLocks {

		CartLock[] value();

	}

	@Retention(RetentionPolicy.RUNTIME)
	@DistributedLock(name = "cart", key = "#id")
	@DistributedLock(name = "stock", key = "#id")
	@interface TwoLocks {

	}

	@DistributedLock(name = "stock")
	@interface WithoutRetention {

		@AliasFor(annotation = DistributedLock.class, attribute = "key")
		String value();

	}

	@Retention(RetentionPolicy.RUNTIME)
	@DistributedLock(name = "stock")
	@interface WithoutAlias {

		String value();

	}

	@Retention(RetentionPolicy.RUNTIME)
	@DistributedLock(name = "stock", waitTime = "10m")
	@interface WithEmptyDefault {

		@AliasFor(annotation = DistributedLock.class)
		String waitTime() default "";

	}

}

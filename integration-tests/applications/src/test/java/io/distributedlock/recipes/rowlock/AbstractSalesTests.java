package io.distributedlock.recipes.rowlock;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;

import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the row lock of {@link Sales} loses no sale, on the database of a subclass.
 */
@Tag("full")
@Tag("boot-neutral")
@DataJpaTest(showSql = false,
		properties = { "spring.test.database.replace=none", "spring.jpa.hibernate.ddl-auto=create",
				"distributed-lock.fence.initialize-schema=always", "distributed-lock.wait-time=1m" })
@ContextConfiguration(classes = AbstractSalesTests.Application.class)
@AutoConfigureTestLocks
@Transactional(propagation = Propagation.NOT_SUPPORTED)
@DirtiesContext
abstract class AbstractSalesTests {

	private static final int STOCK = 1000;

	private static final int ROUNDS = 25;

	@Autowired
	private Sales sales;

	@Autowired
	private TestLocks locks;

	@Autowired
	private JdbcTemplate database;

	@BeforeEach
	void fillTheStock() {
		this.database.update("delete from product");
		this.database.update("insert into product (id, stock) values (1, ?), (2, ?)", STOCK, STOCK);
	}

	@Test
	void concurrentSalesAllCountWhileRedisIsDown() {
		try (Simulation outage = this.locks.outage()) {
			race(ROUNDS, () -> this.sales.sell(1), () -> this.sales.sell(1));
		}
		assertThat(sold(1)).isEqualTo(2 * ROUNDS);
	}

	@Test
	void productThatIsInACartTwiceIsSoldTwice() {
		this.sales.sellCart(List.of(1L, 1L));
		assertThat(sold(1)).isEqualTo(2);
	}

	@Test
	void cartsInOppositeOrdersDoNotDeadlock() {
		race(ROUNDS, () -> this.sales.sellCart(List.of(1L, 2L)), () -> this.sales.sellCart(List.of(2L, 1L)));
		assertThat(List.of(sold(1), sold(2))).containsOnly(2 * ROUNDS);
	}

	@Test
	void salesThatProceedUnlockedAllCount() {
		Runnable sale = () -> this.sales.sellHotProduct(1);
		try (Simulation outage = this.locks.outage()) {
			race(1, sale, sale, sale, sale);
		}
		assertThat(sold(1)).isEqualTo(4);
	}

	@Test
	void instanceWithBothLocksLosesNoSaleBesideOneWithOnlyTheRowLock() {
		race(ROUNDS, () -> this.sales.sellWithBothLocks(1), () -> this.sales.sell(1));
		assertThat(sold(1)).isEqualTo(2 * ROUNDS);
	}

	/**
	 * Let the buyers begin at the same moment, in each round.
	 */
	private static void race(int rounds, Runnable... buyers) {
		try (ExecutorService threads = Executors.newCachedThreadPool()) {
			for (int round = 0; round < rounds; round++) {
				CyclicBarrier start = new CyclicBarrier(buyers.length);
				List<Future<Boolean>> purchases = Stream.of(buyers).map((buyer) -> threads.submit(() -> {
					start.await();
					buyer.run();
					return true;
				})).toList();
				purchases.forEach((purchase) -> assertThat(purchase).succeedsWithin(Duration.ofMinutes(1)));
			}
		}
	}

	private int sold(long id) {
		return STOCK - this.database.queryForObject("select stock from product where id = ?", Integer.class, id);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@Import(Sales.class)
	static class Application {

	}

}

package io.distributedlock.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;

import io.distributedlock.LockException;
import io.distributedlock.LockLeases;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;

import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Buys several products under fenced locks. A purchase reads and then writes the counter
 * of each product, and records the sale in the same transaction, so that the
 * {@link CampaignDatabase} can find lost updates.
 */
final class CartWorkload {

	static final int PRODUCTS = 8;

	/**
	 * The name of a purchase that has committed, in the history.
	 */
	static final String BOUGHT = "cart-bought";

	private static final Duration WAIT_TIME = Duration.ofMillis(300);

	/**
	 * A purchase also waits for the rows of a suspended JVM, and for the fence.
	 */
	private static final Duration BOUND = Duration.ofSeconds(30);

	private final LockOperations locks;

	private final TransactionTemplate transaction;

	private final JdbcTemplate sql;

	private final HistoryWriter history;

	CartWorkload(LockOperations locks, JdbcTransactionManager manager, HistoryWriter history) {
		this.locks = locks;
		this.transaction = new TransactionTemplate(manager);
		this.sql = new JdbcTemplate(Objects.requireNonNull(manager.getDataSource()));
		this.history = history;
	}

	void buy(Random random) {
		List<Integer> products = random.ints(0, PRODUCTS)
			.distinct()
			.limit(2 + random.nextInt(2))
			.sorted()
			.boxed()
			.toList();
		long asked = System.nanoTime();
		String outcome = BOUGHT;
		try (LockLeases leases = this.locks.acquireAll(products.stream().map(CartWorkload::lock).toList())) {
			this.transaction.executeWithoutResult((status) -> sell(products, random.nextInt(20_000_000)));
		}
		catch (LockException | DataAccessException | TransactionException ex) {
			outcome = "cart-" + ex.getClass().getSimpleName();
		}
		this.history.wait(outcome, asked, System.nanoTime(), BOUND);
	}

	private static LockSpec lock(int product) {
		return LockSpec.of("product", product).withFenced(true).withWaitTime(WAIT_TIME);
	}

	private void sell(List<Integer> products, long pauseNanos) {
		List<Integer> sold = products.stream()
			.map((id) -> this.sql.queryForObject("select sold from chaos_product where id = ?", Integer.class, id))
			.toList();
		LockSupport.parkNanos(pauseNanos);
		for (int i = 0; i < products.size(); i++) {
			this.sql.update("update chaos_product set sold = ? where id = ?", sold.get(i) + 1, products.get(i));
			this.sql.update("insert into chaos_sale values (?)", products.get(i));
		}
	}

}

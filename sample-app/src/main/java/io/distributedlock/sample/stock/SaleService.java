package io.distributedlock.sample.stock;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockClosedException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.sample.OutcomeUnknownException;
import org.jspecify.annotations.Nullable;

import org.springframework.dao.DataAccessException;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;
import org.springframework.stereotype.Service;

/**
 * Sells an article to many buyers at the same time, one unit to each. It uses the lock of
 * {@link StockService}, or no lock, to show the difference.
 */
@Service
public class SaleService {

	private static final Duration TIMEOUT = Duration.ofMinutes(1);

	private final StockService stock;

	private final StockRoom room;

	private final CashierService cashiers;

	SaleService(StockService stock, StockRoom room, CashierService cashiers) {
		this.stock = stock;
		this.room = room;
		this.cashiers = cashiers;
	}

	/**
	 * Hold a sale. Only one runs at a time across all instances, because each sets the
	 * stock level first and needs a thread for every buyer. It has a lock of its own, and
	 * no caller waits for it.
	 * @param sku the article
	 * @param units the units for sale
	 * @param buyers the number of buyers
	 * @param locked whether the buyers use the lock
	 * @return the result
	 */
	@DistributedLock(name = "sale", waitTime = "0")
	public Sale hold(String sku, int units, int buyers, boolean locked) {
		if (locked) {
			this.stock.set(sku, units);
			AtomicInteger paying = new AtomicInteger();
			return sell(sku, units, buyers, paying, (article) -> {
				this.stock.reserve(article, 1);
				paying.accumulateAndGet(this.cashiers.pay(), Math::max);
			});
		}
		this.room.set(sku, units);
		return sell(sku, units, buyers, null, (article) -> this.room.take(article, 1));
	}

	private Sale sell(String sku, int units, int buyers, @Nullable AtomicInteger paying, Consumer<String> purchase) {
		long start = System.nanoTime();
		try {
			List<Outcome> outcomes = all(buyers, sku, purchase);
			return new Sale(sku, paying != null, units, buyers, Collections.frequency(outcomes, Outcome.SOLD),
					Collections.frequency(outcomes, Outcome.SOLD_OUT), Collections.frequency(outcomes, Outcome.GAVE_UP),
					this.room.get(sku), (paying != null) ? paying.get() : 0,
					TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
		}
		catch (LockStoreUnavailableException | LockClosedException | DataAccessException ex) {
			// Other buyers may have their tickets already
			throw new OutcomeUnknownException(ex);
		}
	}

	private static List<Outcome> all(int buyers, String sku, Consumer<String> purchase) {
		ExecutorService threads = Executors.newFixedThreadPool(buyers, new CustomizableThreadFactory("buyer-"));
		try {
			Callable<Outcome> buyer = () -> buy(sku, purchase);
			return threads.invokeAll(Collections.nCopies(buyers, buyer), TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
				.stream()
				.map(SaleService::outcomeOf)
				.toList();
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			throw new IllegalStateException("Interrupted during a sale of '%s'".formatted(sku), ex);
		}
		finally {
			threads.shutdownNow();
		}
	}

	private static Outcome buy(String sku, Consumer<String> purchase) {
		try {
			purchase.accept(sku);
			return Outcome.SOLD;
		}
		catch (SoldOutException ex) {
			return Outcome.SOLD_OUT;
		}
		catch (LockNotAcquiredException ex) {
			return Outcome.GAVE_UP;
		}
	}

	private static Outcome outcomeOf(Future<Outcome> buyer) {
		return switch (buyer.state()) {
			case SUCCESS -> buyer.resultNow();
			case FAILED -> throw (buyer.exceptionNow() instanceof RuntimeException failure) ? failure
					: new IllegalStateException(buyer.exceptionNow());
			case RUNNING, CANCELLED -> Outcome.GAVE_UP;
		};
	}

	/**
	 * The outcome for a buyer.
	 */
	private enum Outcome {

		SOLD, SOLD_OUT, GAVE_UP

	}

}

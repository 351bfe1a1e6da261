package io.distributedlock.sample.stock;

import java.util.concurrent.locks.LockSupport;

import io.distributedlock.sample.OutcomeUnknownException;
import io.distributedlock.sample.SampleProperties;

import org.springframework.dao.DataAccessException;
import org.springframework.stereotype.Component;

/**
 * Takes articles from the stock without a lock: two callers at the same time may take the
 * same units. {@link StockService} adds the lock.
 */
@Component
class StockRoom {

	private final StockRepository stock;

	private final long thinkingNanos;

	StockRoom(StockRepository stock, SampleProperties properties) {
		this.stock = stock;
		this.thinkingNanos = properties.thinkingTime().toNanos();
	}

	int get(String sku) {
		return this.stock.find(sku).orElseThrow(() -> new UnknownSkuException(sku));
	}

	/**
	 * Count the units. An article that was never stocked has none.
	 */
	int count(String sku) {
		return this.stock.find(sku).orElse(0);
	}

	void set(String sku, int quantity) {
		this.stock.save(sku, quantity);
	}

	/**
	 * Read, think, write.
	 * @param sku the article
	 * @param quantity the units to take
	 * @return the units left
	 */
	int take(String sku, int quantity) {
		int available = get(sku);
		LockSupport.parkNanos(this.thinkingNanos);
		if (available < quantity) {
			throw new SoldOutException(sku, quantity, available);
		}
		try {
			this.stock.save(sku, available - quantity);
		}
		catch (DataAccessException ex) {
			throw new OutcomeUnknownException(ex);
		}
		return available - quantity;
	}

}

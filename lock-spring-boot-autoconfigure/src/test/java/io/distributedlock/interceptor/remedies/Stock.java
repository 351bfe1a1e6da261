package io.distributedlock.interceptor.remedies;

import io.distributedlock.DistributedLock;

/**
 * Correct code that a remedy does not touch. It must go on excluding the method that has
 * been changed.
 */
class Stock extends Writer {

	@DistributedLock(name = "stock", key = "#sku")
	void refill(String sku) {
		this.journal.write("refilled " + sku);
	}

	@DistributedLock(name = "stock")
	void refillAll() {
		this.journal.write("refilled all");
	}

}

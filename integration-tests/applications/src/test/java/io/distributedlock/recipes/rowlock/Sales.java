package io.distributedlock.recipes.rowlock;

import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.OnStoreFailure;
import jakarta.persistence.EntityManager;
import jakarta.persistence.LockModeType;

import org.springframework.transaction.annotation.Transactional;

/**
 * The recipe "Selling without Redis", and its variants.
 */
class Sales {

	private final EntityManager entities;

	Sales(EntityManager entities) {
		this.entities = entities;
	}

	@Transactional
	void sell(long id) {
		this.entities.flush(); // refresh discards unflushed changes
		Product product = this.entities.getReference(Product.class, id);
		this.entities.refresh(product, LockModeType.PESSIMISTIC_WRITE);
		product.sell();
	}

	@Transactional
	void sellCart(List<Long> ids) {
		ids.stream().sorted().forEach(this::sell);
	}

	@DistributedLock(name = "stock", key = "#id", waitTime = "500ms", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
	@Transactional
	void sellHotProduct(long id) {
		sell(id);
	}

	@DistributedLock(name = "stock", key = "#id", fenced = true)
	@Transactional
	void sellWithBothLocks(long id) {
		sell(id);
	}

}

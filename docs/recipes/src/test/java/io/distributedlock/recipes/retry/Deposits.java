package io.distributedlock.recipes.retry;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLostException;
import jakarta.persistence.EntityManager;

import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.annotation.Transactional;

/**
 * The recipe for a retry after a lost lock.
 */
class Deposits {

	private final EntityManager entities;

	Deposits(EntityManager entities) {
		this.entities = entities;
	}

	// needs @EnableResilientMethods; change only the database
	@Retryable(includes = LockLostException.class, delay = 50)
	@DistributedLock(name = "wallet", key = "#id", fenced = true)
	@Transactional
	void deposit(long id, long cents) {
		Wallet wallet = this.entities.find(Wallet.class, id); // in each attempt
		wallet.add(cents);
	}

}

package io.distributedlock.recipes.nested;

import io.distributedlock.DistributedLock;

import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Payments {

	private final Accounts accounts;

	Payments(Accounts accounts) {
		this.accounts = accounts;
	}

	// needs the fence's table
	@DistributedLock(name = "account", key = "{#from, #to}", fenced = true)
	@Transactional
	void transfer(long from, long to, long cents) {
		this.accounts.add(from, -cents);
		this.accounts.add(to, cents);
	}

	/**
	 * The same as it is often written: each account is locked when it is its turn.
	 */
	@DistributedLock(name = "order", key = "#order")
	@Transactional
	void pay(String order, long from, long to, long cents) {
		this.accounts.add(from, -cents);
		this.accounts.add(to, cents);
	}

}

package io.distributedlock.recipes.transfer;

import io.distributedlock.DistributedLock;

import org.springframework.transaction.annotation.Transactional;

/**
 * The example of one transaction around two fenced methods.
 */
class Facade {

	private final Wallets wallets;

	Facade(Wallets wallets) {
		this.wallets = wallets;
	}

	@DistributedLock(name = "wallet", key = "{#from, #to}", fenced = true)
	@Transactional
	void transfer(long from, long to, long cents) {
		this.wallets.withdraw(from, cents);
		this.wallets.deposit(to, cents);
	}

	@Transactional
	void transferWithoutLocks(long from, long to, long cents) {
		this.wallets.withdraw(from, cents);
		this.wallets.deposit(to, cents);
	}

}

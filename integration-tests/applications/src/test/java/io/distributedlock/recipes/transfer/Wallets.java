package io.distributedlock.recipes.transfer;

import io.distributedlock.DistributedLock;

import org.springframework.transaction.annotation.Transactional;
import org.springframework.util.Assert;

/**
 * Two fenced methods, for the example of a facade.
 */
class Wallets {

	private final Accounts accounts;

	Wallets(Accounts accounts) {
		this.accounts = accounts;
	}

	@DistributedLock(name = "wallet", key = "#id", fenced = true)
	@Transactional
	void withdraw(long id, long cents) {
		Account account = this.accounts.findById(id).orElseThrow();
		Assert.isTrue(cents <= account.getCents(), "Not covered");
		account.add(-cents);
	}

	@DistributedLock(name = "wallet", key = "#id", fenced = true)
	@Transactional
	void deposit(long id, long cents) {
		this.accounts.findById(id).orElseThrow().add(cents);
	}

}

package io.distributedlock.recipes.mocks;

import io.distributedlock.DistributedLock;

import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Transfers {

	private final Accounts accounts;

	Transfers(Accounts accounts) {
		this.accounts = accounts;
	}

	@DistributedLock(name = "account", key = "{#from, #to}", fenced = true)
	@Transactional
	void transfer(long from, long to, long cents) {
		this.accounts.findById(from).orElseThrow().add(-cents);
		this.accounts.findById(to).orElseThrow().add(cents);
	}

}

package io.distributedlock.recipes.retry;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

@Entity
class Wallet {

	@Id
	long id;

	long cents;

	void add(long cents) {
		this.cents += cents;
	}

}

package io.distributedlock.recipes.mocks;

class Account {

	private long cents;

	Account(long cents) {
		this.cents = cents;
	}

	long getCents() {
		return this.cents;
	}

	void add(long cents) {
		this.cents += cents;
	}

}

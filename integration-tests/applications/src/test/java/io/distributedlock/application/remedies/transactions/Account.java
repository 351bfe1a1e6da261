package io.distributedlock.application.remedies.transactions;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

@Entity(name = "account")
public class Account {

	@Id
	long id;

	int balance;

	boolean blocked;

	public long getId() {
		return this.id;
	}

}

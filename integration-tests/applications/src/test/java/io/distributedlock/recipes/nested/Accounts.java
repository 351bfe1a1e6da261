package io.distributedlock.recipes.nested;

import io.distributedlock.DistributedLock;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;

/**
 * Changes balances by reading and writing them: without the lock, updates are lost.
 */
@Service
class Accounts {

	private final JdbcClient database;

	Accounts(JdbcClient database) {
		this.database = database;
	}

	@DistributedLock(name = "account", key = "#id")
	void add(long id, long cents) {
		long balance = balance(id);
		this.database.sql("update account set balance = ? where id = ?").params(balance + cents, id).update();
	}

	long balance(long id) {
		return this.database.sql("select balance from account where id = ?").param(id).query(Long.class).single();
	}

}

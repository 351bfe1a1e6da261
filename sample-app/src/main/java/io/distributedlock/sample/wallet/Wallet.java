package io.distributedlock.sample.wallet;

import io.distributedlock.DistributedLock;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/**
 * A balance in the H2 database of this instance.
 */
@Service
class Wallet {

	private final JdbcClient database;

	Wallet(JdbcClient database) {
		this.database = database;
	}

	@DistributedLock(name = "wallet", fenced = true)
	@Transactional
	void depositFenced(int amount, Runnable meanwhile) {
		add(amount, meanwhile);
	}

	// Its own name, because the library warns if only some writers of a lock are fenced
	@DistributedLock(name = "unfenced-wallet")
	@Transactional
	void deposit(int amount, Runnable meanwhile) {
		add(amount, meanwhile);
	}

	@Transactional
	void add(int amount, Runnable meanwhile) {
		int balance = balance();
		meanwhile.run();
		this.database.sql("update wallet set balance = ?").param(balance + amount).update();
	}

	int balance() {
		return this.database.sql("select balance from wallet").query(Integer.class).single();
	}

	void empty() {
		this.database.sql("drop table if exists wallet; create table wallet (balance int) as select 0").update();
	}

}

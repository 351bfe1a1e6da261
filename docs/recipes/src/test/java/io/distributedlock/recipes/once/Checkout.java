package io.distributedlock.recipes.once;

import java.time.Duration;
import java.util.Optional;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;

@Service
class Checkout {

	private final JdbcClient database;

	private final Provider provider;

	private final LockOperations locks;

	Checkout(JdbcClient database, Provider provider, LockOperations locks) {
		this.database = database;
		this.provider = provider;
		this.locks = locks;
	}

	@DistributedLock(name = "order", key = "#orderId", onceFor = "10s", onContention = OnContention.FALLBACK,
			fallback = "alreadyPaid")
	String pay(long orderId) {
		return storedReceipt(orderId).orElseGet(() -> {
			String idempotencyKey = "order-" + orderId;
			// must throw if the card is declined
			String receipt = this.provider.charge(orderId, idempotencyKey);
			this.database.sql("update orders set receipt = ? where id = ?").params(receipt, orderId).update();
			return receipt;
		});
	}

	String alreadyPaid(long orderId, LockNotAcquiredException reason) {
		return storedReceipt(orderId).orElseThrow(() -> reason);
	}

	Optional<String> storedReceipt(long id) {
		return this.database.sql("select receipt from orders where id = ?").param(id).query(String.class).optional();
	}

	void sendCode(String phone) {
		if (this.locks.throttle(LockSpec.of("sms", phone), Duration.ofMinutes(1))) {
			this.provider.sendCode(phone);
		}
	}

	interface Provider {

		String charge(long orderId, String idempotencyKey);

		void sendCode(String phone);

	}

}

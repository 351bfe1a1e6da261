package io.distributedlock.recipes.listener;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.OnContention;

class PaymentListener {

	private final Ledger ledger;

	PaymentListener(Ledger ledger) {
		this.ledger = ledger;
	}

	// needs retries; with Kafka transactions, also SYNCHRONIZATION_ALWAYS
	@KafkaListener(topics = "payments")
	@DistributedLock(name = "message", key = "#event.id", onceFor = "1h", onContention = OnContention.FALLBACK,
			fallback = "dropDuplicate")
	void onPayment(PaymentEvent event) {
		this.ledger.book(event); // must be idempotent
	}

	void dropDuplicate(PaymentEvent event, LockNotAcquiredException reason) {
		if (!(reason instanceof DuplicateCallException)) {
			throw reason; // the lock is only busy, so the message must come again
		}
	}

	record PaymentEvent(String id) {
	}

	interface Ledger {

		void book(PaymentEvent event);

	}

}

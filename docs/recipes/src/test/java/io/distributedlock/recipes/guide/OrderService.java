package io.distributedlock.recipes.guide;

import io.distributedlock.DistributedLock;

import org.springframework.stereotype.Service;

@Service
public class OrderService {

	private final Payments payments;

	OrderService(Payments payments) {
		this.payments = payments;
	}

	@DistributedLock(name = "order", key = "#orderId", ttl = "10s")
	public String pay(String orderId) {
		if (this.payments.isPaid(orderId)) {
			return "already paid";
		}
		this.payments.charge(orderId);
		return "paid";
	}

}

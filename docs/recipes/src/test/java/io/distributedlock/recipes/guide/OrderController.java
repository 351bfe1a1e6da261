package io.distributedlock.recipes.guide;

import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

@RestController
class OrderController {

	private final OrderService orders;

	OrderController(OrderService orders) {
		this.orders = orders;
	}

	@PostMapping("/orders/{orderId}/payment")
	String pay(@PathVariable String orderId) {
		return this.orders.pay(orderId);
	}

}

package io.distributedlock.sample.order;

import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * Receives the clicks on "Pay".
 */
@RestController
class CheckoutController {

	private final Checkout checkout;

	CheckoutController(Checkout checkout) {
		this.checkout = checkout;
	}

	@PostMapping("/orders/{orderId}/checkout")
	Receipt checkOut(@PathVariable String orderId, @RequestParam boolean once) {
		return new Receipt(once ? this.checkout.payOnce(orderId) : this.checkout.pay(orderId));
	}

	/**
	 * The result of a click that was not refused.
	 *
	 * @param charges how often the order has been charged so far
	 */
	record Receipt(long charges) {
	}

}

package io.distributedlock.recipes.checkout;

import java.util.Set;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Service;
import org.springframework.util.Assert;

@Service
class Checkout {

	@Autowired
	private Carts carts;

	@Autowired
	private Carrier carrier;

	@Autowired
	private Orders orders;

	void buy(long cartId, Long couponId) {
		Set<Long> productIds = this.carts.findProductIds(cartId);
		Assert.state(!productIds.isEmpty(), "The cart is empty");
		long shipping = this.carrier.quote(productIds);
		this.orders.place(cartId, productIds, couponId, shipping);
	}

}

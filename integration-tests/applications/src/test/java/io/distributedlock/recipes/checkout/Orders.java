package io.distributedlock.recipes.checkout;

import java.util.Set;

import io.distributedlock.DistributedLock;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.util.Assert;

@Service
class Orders {

	@Autowired
	private Carts carts;

	@Autowired
	private Products products;

	@Autowired
	private Coupons coupons;

	@DistributedLock(name = "cart", key = "#cartId", fenced = true)
	@DistributedLock(name = "coupon", key = "#couponId ?: {}", fenced = true)
	@DistributedLock(name = "product", key = "#productIds", fenced = true)
	@Transactional
	void place(long cartId, Set<Long> productIds, Long couponId, long shipping) {
		Cart cart = this.carts.findById(cartId).orElseThrow();
		Assert.state(cart.isOpen(), "Already ordered");
		Assert.state(cart.getProductIds().equals(productIds), "The cart has changed");
		for (Product product : this.products.findAllById(productIds)) {
			Assert.state(product.getStock() > 0, "Sold out");
			product.sell();
		}
		if (couponId != null) {
			this.coupons.findById(couponId).orElseThrow().redeem(); // throws if used up
		}
		cart.close(shipping);
	}

}

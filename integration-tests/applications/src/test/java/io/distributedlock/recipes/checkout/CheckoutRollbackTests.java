package io.distributedlock.recipes.checkout;

import io.distributedlock.test.AutoConfigureTestLocks;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.context.annotation.Import;

import static org.assertj.core.api.Assertions.assertThat;

@DataJpaTest(properties = "distributed-lock.wait-time=0")
@AutoConfigureTestLocks
@Import({ Checkout.class, Orders.class, Carrier.class })
class CheckoutRollbackTests {

	@Test
	void sellsTheCart(@Autowired Checkout checkout, @Autowired Products products, @Autowired Carts carts) {
		Product product = products.save(new Product());
		Cart cart = carts.save(new Cart(product.getId()));
		checkout.buy(cart.getId(), null);
		assertThat(product.getStock()).isZero();
	}

}

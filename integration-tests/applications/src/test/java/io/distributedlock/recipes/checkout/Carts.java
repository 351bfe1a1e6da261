package io.distributedlock.recipes.checkout;

import java.util.Set;

import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

interface Carts extends JpaRepository<Cart, Long> {

	@Query("select p from Cart c join c.productIds p where c.id = :id")
	Set<Long> findProductIds(long id);

}

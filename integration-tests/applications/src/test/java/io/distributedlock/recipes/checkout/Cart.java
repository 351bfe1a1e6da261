package io.distributedlock.recipes.checkout;

import java.util.HashSet;
import java.util.Set;

import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;

@Entity
class Cart {

	@Id
	@GeneratedValue
	private long id;

	@ElementCollection
	private Set<Long> productIds = new HashSet<>();

	private Long shipping;

	Cart() {
	}

	Cart(Long... productIds) {
		this.productIds.addAll(Set.of(productIds));
	}

	long getId() {
		return this.id;
	}

	Set<Long> getProductIds() {
		return this.productIds;
	}

	boolean isOpen() {
		return this.shipping == null;
	}

	void close(long shipping) {
		this.shipping = shipping;
	}

}

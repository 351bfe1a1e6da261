package io.distributedlock.recipes.checkout;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;

/**
 * The product of the guide.
 */
@Entity
class Product {

	@Id
	@GeneratedValue
	private long id;

	private int stock = 1;

	long getId() {
		return this.id;
	}

	int getStock() {
		return this.stock;
	}

	void sell() {
		this.stock--;
	}

}

package io.distributedlock.recipes.rowlock;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

@Entity
class Product {

	@Id
	long id;

	int stock;

	void sell() {
		this.stock--;
	}

}

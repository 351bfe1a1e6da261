package io.distributedlock.recipes.checkout;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;

import org.springframework.util.Assert;

@Entity
class Coupon {

	@Id
	@GeneratedValue
	private long id;

	private int uses = 2;

	long getId() {
		return this.id;
	}

	int getUses() {
		return this.uses;
	}

	void redeem() {
		Assert.state(this.uses > 0, "Used up");
		this.uses--;
	}

}

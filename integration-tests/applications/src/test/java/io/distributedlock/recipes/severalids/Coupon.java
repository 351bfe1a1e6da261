package io.distributedlock.recipes.severalids;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import org.jspecify.annotations.Nullable;

@Entity
class Coupon {

	@Id
	private long id;

	private @Nullable String code;

	private @Nullable String reservation;

	private int used;

	void redeem() {
		this.used++;
	}

	void redeemReservation() {
		redeem();
		this.reservation = null;
	}

}

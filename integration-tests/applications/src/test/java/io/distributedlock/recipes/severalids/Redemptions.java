package io.distributedlock.recipes.severalids;

import java.util.Optional;

import io.distributedlock.DistributedLock;
import io.distributedlock.recipes.inbox.PublicInbox;

import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Redemptions {

	private final Coupons coupons;

	private final PublicInbox inbox;

	Redemptions(Coupons coupons, PublicInbox inbox) {
		this.coupons = coupons;
		this.inbox = inbox;
	}

	@DistributedLock(name = "coupon", key = "#id", fenced = true)
	@Transactional
	void redeemById(long id) {
		this.coupons.findById(id).orElseThrow(UnknownCouponException::new).redeem();
	}

	// needs the fence's table
	@DistributedLock(name = "coupon", key = "#id", fenced = true)
	@Transactional
	void redeem(long id, String code) {
		this.coupons.findByIdAndCode(id, code).orElseThrow(UnknownCouponException::new).redeem();
	}

	// only if a code never moves to another row
	@DistributedLock(name = "coupon", key = "@couponIds.byCode(#code)", fenced = true)
	@Transactional
	void redeemByCode(String code) {
		this.coupons.findByCode(code).orElseThrow(UnknownCouponException::new).redeem();
	}

	@DistributedLock(name = "coupon", key = "#id", fenced = true)
	void pay(long id, Payment event) {
		this.inbox.once("payments", event.id(), () -> {
			Optional<Coupon> coupon = this.coupons.findByIdAndReservation(id, event.reservation());
			coupon.orElseThrow(UnknownCouponException::new).redeemReservation();
		});
	}

}

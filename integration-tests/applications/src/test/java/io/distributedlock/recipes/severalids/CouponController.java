package io.distributedlock.recipes.severalids;

import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

@RestController
class CouponController {

	private final CouponIds couponIds;

	private final Redemptions redemptions;

	CouponController(CouponIds couponIds, Redemptions redemptions) {
		this.couponIds = couponIds;
		this.redemptions = redemptions;
	}

	@PostMapping("/id/{id}")
	void byId(@PathVariable long id) {
		this.redemptions.redeemById(id);
	}

	@PostMapping("/lookup-in-caller/{code}")
	void withLookupInCaller(@PathVariable String code) {
		this.redemptions.redeem(this.couponIds.byCode(code), code);
	}

	@PostMapping("/lookup-in-key/{code}")
	void withLookupInKey(@PathVariable String code) {
		this.redemptions.redeemByCode(code);
	}

	@ExceptionHandler(UnknownCouponException.class)
	ResponseEntity<Void> unknownCoupon() {
		return ResponseEntity.notFound().build();
	}

	@ExceptionHandler(Exception.class)
	ResponseEntity<Void> catchAll() {
		return ResponseEntity.internalServerError().build();
	}

}

package io.distributedlock.recipes.severalids;

import java.util.Optional;

import io.distributedlock.recipes.inbox.PublicInbox;

import org.springframework.context.event.EventListener;
import org.springframework.stereotype.Component;

@Component
class PaymentListener {

	private final CouponIds couponIds;

	private final Redemptions redemptions;

	private final PublicInbox inbox;

	PaymentListener(CouponIds couponIds, Redemptions redemptions, PublicInbox inbox) {
		this.couponIds = couponIds;
		this.redemptions = redemptions;
		this.inbox = inbox;
	}

	@EventListener
	void onPayment(Payment event) {
		Optional<Long> id = this.couponIds.byReservation(event.reservation());
		if (id.isPresent()) {
			this.redemptions.pay(id.get(), event);
		}
		else {
			// drops a duplicate whose first delivery has cleared the reservation
			this.inbox.once("payments", event.id(), () -> {
				throw new UnknownCouponException();
			});
		}
	}

}

package io.distributedlock.recipes.somecalls;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the manual's ways to lock only some calls.
 */
@SpringJUnitConfig
@AutoConfigureTestLocks
@TestPropertySource(properties = "distributed-lock.wait-time=0")
class SomeCallsTests {

	@Autowired
	private Checkout checkout;

	@Autowired
	private Orders orders;

	@Autowired
	private Carts carts;

	@Autowired
	private TestLocks locks;

	@BeforeEach
	void forgetOrders() {
		this.orders.placed().clear();
	}

	@Test
	void onlyTheCallWithAKeyTakesALock() {
		this.checkout.order(1, null);
		this.checkout.order(2, 7L);
		assertThat(this.orders.placed()).containsExactly("1 without a lock", "2 under coupon::7");
	}

	@Test
	void busyLockAndOutageStopOnlyTheCallWithAKey() {
		this.locks.holdElsewhere("coupon::7");
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.checkout.order(1, 7L));
		this.locks.outage();
		this.checkout.order(2, null);
		assertThat(this.orders.placed()).containsExactly("2 without a lock");
	}

	@Test
	void nullKeyPointsToThePassage() {
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> this.orders.placeWithCoupon(1, null))
			.withMessageContaining("docs/annotation.md#locking-only-some-calls");
	}

	@Test
	void optionalKeyIsLockedOnlyIfItIsThere() {
		this.locks.holdElsewhere("coupon::7");
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.carts.place(List.of(1L), 7L));
		this.carts.place(List.of(1L), null);
		this.carts.place(List.of(2L), 8L);
		assertThat(this.carts.placed()).containsExactly("[1] with coupon null", "[2] with coupon 8");
	}

	record Checkout(Orders orders) {

		void order(long cartId, @Nullable Long couponId) {
			if (couponId == null) {
				this.orders.place(cartId);
			}
			else {
				this.orders.placeWithCoupon(cartId, couponId); // locks #couponId
			}
		}

	}

	static class Orders {

		private final List<String> placed = new ArrayList<>();

		void place(long cartId) {
			this.placed
				.add(cartId + LockLease.current().map((lease) -> " under " + lease.key()).orElse(" without a lock"));
		}

		@DistributedLock(name = "coupon", key = "#couponId")
		void placeWithCoupon(long cartId, @Nullable Long couponId) {
			place(cartId);
		}

		List<String> placed() {
			return this.placed;
		}

	}

	static class Carts {

		private final List<String> placed = new ArrayList<>();

		@DistributedLock(name = "product", key = "#productIds")
		@DistributedLock(name = "coupon", key = "#couponId ?: {}")
		void place(List<Long> productIds, @Nullable Long couponId) {
			this.placed.add(productIds + " with coupon " + couponId);
		}

		List<String> placed() {
			return this.placed;
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DistributedLockAutoConfiguration.class)
	@Import({ Checkout.class, Orders.class, Carts.class })
	static class Shop {

	}

}

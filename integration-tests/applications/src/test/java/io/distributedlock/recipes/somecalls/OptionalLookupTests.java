package io.distributedlock.recipes.somecalls;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.stereotype.Component;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the manual's two forms of an optional key with a lookup. Each coupon is created
 * just after its first lookup.
 */
@SpringJUnitConfig
@AutoConfigureTestLocks
@TestPropertySource(properties = "distributed-lock.wait-time=0")
class OptionalLookupTests {

	private static final String UNSAFE = "@couponIds.byCode(#code) ?: {}";

	private static final String SAFE = "#code == null ? {} : @couponIds.byCode(#code)";

	@Autowired
	private Payments payments;

	@Autowired
	private LateCoupons coupons;

	@Autowired
	private TestLocks locks;

	@BeforeEach
	void forgetCoupons() {
		this.coupons.ids.clear();
		this.coupons.redeemed.clear();
	}

	@Test
	void formsAreThoseOfThePage() {
		assertThat(RecipesDocument.DOCS.resolve("reference/key-expressions.md")).content()
			.contains("`%s` takes no lock".formatted(UNSAFE), "Write `%s`, and let the lookup throw".formatted(SAFE));
	}

	@Test
	void unsafeFormWritesANewRowWhileAnotherInstanceHoldsItsLock() {
		this.coupons.throwing = false;
		this.locks.holdElsewhere("coupon::7");
		this.payments.payUnsafely("m1", "A");
		assertThat(this.coupons.redeemed).containsExactly(7L);
	}

	@Test
	void safeFormWritesANewRowOnlyUnderItsLock() {
		this.coupons.throwing = true;
		try (Simulation _ = this.locks.holdElsewhere("coupon::7")) {
			assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> this.payments.pay("m1", "A"))
				.withCauseInstanceOf(NoSuchElementException.class);
			assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.payments.pay("m1", "A"));
			assertThat(this.coupons.redeemed).isEmpty();
		}
		this.payments.pay("m1", "A");
		assertThat(this.coupons.redeemed).containsExactly(7L);
	}

	@Test
	void safeFormRefusesTheCallEvenIfTheLookupReturnsNull() {
		this.coupons.throwing = false;
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> this.payments.pay("m1", "A"));
		assertThat(this.coupons.redeemed).isEmpty();
	}

	@Test
	void messageWithoutACodeTakesOnlyTheLockOfItsId() {
		this.locks.holdElsewhere("coupon::7");
		this.locks.holdElsewhere("payment::m2");
		this.payments.pay("m1", null);
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.payments.pay("m2", null));
		assertThat(this.coupons.ids).isEmpty();
	}

	@Component("couponIds")
	public static class LateCoupons {

		private final Map<String, Long> ids = new HashMap<>();

		private final List<Long> redeemed = new ArrayList<>();

		private boolean throwing;

		public @Nullable Long byCode(String code) {
			Long id = this.ids.putIfAbsent(code, 7L);
			if (id == null && this.throwing) {
				throw new NoSuchElementException("Unknown coupon");
			}
			return id;
		}

		void redeem(@Nullable String code) {
			if (this.ids.containsKey(code)) {
				this.redeemed.add(this.ids.get(code));
			}
		}

	}

	static class Payments {

		private final LateCoupons coupons;

		Payments(LateCoupons coupons) {
			this.coupons = coupons;
		}

		@DistributedLock(name = "payment", key = "#messageId")
		@DistributedLock(name = "coupon", key = SAFE)
		void pay(String messageId, @Nullable String code) {
			this.coupons.redeem(code);
		}

		@DistributedLock(name = "payment", key = "#messageId")
		@DistributedLock(name = "coupon", key = UNSAFE)
		void payUnsafely(String messageId, @Nullable String code) {
			this.coupons.redeem(code);
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DistributedLockAutoConfiguration.class)
	@Import({ LateCoupons.class, Payments.class })
	static class Shop {

	}

}

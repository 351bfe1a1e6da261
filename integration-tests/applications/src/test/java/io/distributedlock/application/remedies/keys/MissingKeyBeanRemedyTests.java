package io.distributedlock.application.remedies.keys;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockLease;
import io.distributedlock.test.AutoConfigureTestLocks;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.webmvc.test.autoconfigure.WebMvcTest;
import org.springframework.context.annotation.Import;
import org.springframework.stereotype.Component;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;

/**
 * Follows the message about a key's missing bean in a slice test, where {@code @Import}
 * and {@code @MockitoBean} register that bean under another name.
 */
@Tag("full")
@WebMvcTest
@AutoConfigureTestLocks
@ContextConfiguration(classes = MissingKeyBeanRemedyTests.Coupons.class)
class MissingKeyBeanRemedyTests {

	private static void assertThatRemediesAreGiven(Coupons coupons) {
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> coupons.redeem("A"))
			.withMessageEndingWith("needs a bean named 'couponIds', but there is none. Check the name. "
					+ "A slice test must name the bean explicitly: stub a @MockitoBean(name = \"couponIds\"), "
					+ "or @Import the class and annotate it with @Component(\"couponIds\").");
	}

	private static void assertThatBothWritersShareALock(Coupons coupons) {
		assertThat(coupons.redeem("A")).isEqualTo("coupon::7");
		assertThat(coupons.expire(7)).isEqualTo("coupon::7");
	}

	@Nested
	@Import(CouponIds.class)
	class Imported {

		@Test
		void messageNamesTheBean(@Autowired Coupons coupons) {
			assertThatRemediesAreGiven(coupons);
		}

	}

	@Nested
	@Import(NamedCouponIds.class)
	class ImportedWithAName {

		@Test
		void keyFindsTheBean(@Autowired Coupons coupons) {
			assertThatBothWritersShareALock(coupons);
		}

	}

	@Nested
	class Mocked {

		@MockitoBean
		CouponIds couponIds;

		@Test
		void messageNamesTheBean(@Autowired Coupons coupons) {
			assertThatRemediesAreGiven(coupons);
		}

	}

	@Nested
	class MockedWithAName {

		@MockitoBean(name = "couponIds")
		CouponIds couponIds;

		@Test
		void keyFindsTheMock(@Autowired Coupons coupons) {
			given(this.couponIds.byCode("A")).willReturn(7L);
			assertThatBothWritersShareALock(coupons);
		}

	}

	@Component
	public static class CouponIds {

		public long byCode(String code) {
			return 7;
		}

	}

	@Component("couponIds")
	static class NamedCouponIds extends CouponIds {

	}

	static class Coupons {

		@DistributedLock(name = "coupon", key = "@couponIds.byCode(#code)")
		String redeem(String code) {
			return LockLease.current().orElseThrow().key();
		}

		@DistributedLock(name = "coupon", key = "#id")
		String expire(long id) {
			return LockLease.current().orElseThrow().key();
		}

	}

}

package io.distributedlock.interceptor.remedies;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;

import org.springframework.context.ApplicationContext;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Lets only the owner call a method, or the methods of a class.
 */
@Retention(RetentionPolicy.RUNTIME)
@interface OwnerOnly {

	/**
	 * The access check, which has no order and so runs inside the lock.
	 */
	@Aspect
	class PermissionAspect {

		private final ThreadLocal<String> user = ThreadLocal.withInitial(() -> "owner");

		@Before("@annotation(io.distributedlock.interceptor.remedies.OwnerOnly) || "
				+ "@within(io.distributedlock.interceptor.remedies.OwnerOnly)")
		void check() {
			if (!this.user.get().equals("owner")) {
				throw new SecurityException("Access is denied");
			}
		}

		static void assertDeniedToAStranger(ApplicationContext instance, ThrowingCallable call) {
			ThreadLocal<String> user = instance.getBean(PermissionAspect.class).user;
			user.set("stranger");
			try {
				assertThatExceptionOfType(SecurityException.class).isThrownBy(call);
			}
			finally {
				user.remove();
			}
		}

	}

}

package io.distributedlock.interceptor.selfcall;

import java.lang.reflect.Method;
import java.util.List;

import io.distributedlock.OnStoreFailure;
import io.distributedlock.interceptor.call.LockDefinition;

/**
 * A setting that a method relies on besides its lock. The method loses it if a caller
 * bypasses the proxy, and holds the same lock without that setting.
 */
enum Safeguard {

	ONCE_FOR("onceFor"), FENCED("fenced"), NEVER_UNLOCKED("onStoreFailure");

	private final String attribute;

	Safeguard(String attribute) {
		this.attribute = attribute;
	}

	String attribute() {
		return this.attribute;
	}

	/**
	 * Return whether a lock has this safeguard.
	 * @param lock the lock
	 * @param all all locks of its method, whose strictest policy for failures applies
	 * @return whether it has
	 */
	boolean isOf(LockDefinition lock, List<LockDefinition> all) {
		return switch (this) {
			case ONCE_FOR -> lock.onceFor() != null;
			case FENCED -> lock.spec().isFenced();
			case NEVER_UNLOCKED ->
				all.stream().anyMatch((each) -> each.onStoreFailure() != OnStoreFailure.PROCEED_UNLOCKED);
		};
	}

	/**
	 * Return what this safeguard protects when a method has it for a key. The marks of
	 * {@code onceFor} belong to one method and its overloads, so those of a caller do not
	 * stand in for them.
	 * @param method the method
	 * @param key the key
	 * @return a text that ends with the key
	 */
	String subject(Method method, String key) {
		return (this == ONCE_FOR) ? method.getName() + " " + key : key;
	}

	/**
	 * Return whether a lock that the code has taken may have this safeguard.
	 * @param spec what the code has given to {@code LockOperations}
	 * @return false if it certainly has not
	 */
	boolean mayBeOf(Value spec) {
		return switch (this) {
			case ONCE_FOR -> false;
			case FENCED -> !(spec instanceof Value.Spec known) || known.fenced();
			case NEVER_UNLOCKED -> true;
		};
	}

}

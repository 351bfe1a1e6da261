package io.distributedlock.interceptor.selfcall;

import io.distributedlock.interceptor.key.KeyShape;

/**
 * The values that are the same in all methods.
 */
final class ValueConstants {

	static final Value UNKNOWN = new Value.Mark("unknown");

	/**
	 * The bean itself, not its proxy.
	 */
	static final Value THIS = new Value.Term(KeyShape.TARGET);

	/**
	 * A variable that a Kotlin coroutine restores. It is what it was before the
	 * suspension.
	 */
	static final Value RESTORED = new Value.Mark("restored");

	private ValueConstants() {
	}

}

/**
 * Finds the calls with which a bean bypasses its own proxy, and so its locks. It runs
 * once, at the start, and only warns.
 * <p>
 * {@code SelfCalls} writes the warnings. {@code CallSearch} follows the calls of one bean
 * from method to method. {@code ClassFiles} reads the {@code Code} of a method, and a
 * {@code Frame} works out which {@code Value} each argument of a {@code Call} has.
 */
@NullMarked
package io.distributedlock.interceptor.selfcall;

import org.jspecify.annotations.NullMarked;

/**
 * The measures: one class for each, which says what is done and what is counted.
 * <p>
 * Each contestant has its own JVMs, so none runs on code that was compiled for another.
 * Each turn begins with an empty Redis, and the annotated call gets ten turns of 0.6
 * seconds. The proxy that adds the round trip delays all replies, and many can be under
 * way at once.
 * <p>
 * A contestant warms up until its JIT compiler works for less than 5% of three
 * consecutive 2-second steps. The limit is three minutes in a new JVM, and one minute
 * later on. A figure gets a dagger if its warm-up hit that limit, or if the compiler
 * worked for 5% or more of at least half of its turns.
 * <p>
 * A failure is reported instead of a figure. That covers an exception, a skipped method,
 * and two holders of the contended key.
 */
@NullMarked
package io.distributedlock.benchmarks.measure;

import org.jspecify.annotations.NullMarked;

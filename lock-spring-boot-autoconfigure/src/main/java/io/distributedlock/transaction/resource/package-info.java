/**
 * Reads the connections and persistence contexts that Spring has bound to a thread, for
 * all other packages that deal with transactions.
 */
@NullMarked
package io.distributedlock.transaction.resource;

import org.jspecify.annotations.NullMarked;

/**
 * Reads the connections and persistence contexts that Spring has bound to a thread, for
 * all other packages that deal with transactions. {@code DriverState} asks a JDBC driver
 * whether the database has begun a transaction.
 */
@NullMarked
package io.distributedlock.transaction.resource;

import org.jspecify.annotations.NullMarked;

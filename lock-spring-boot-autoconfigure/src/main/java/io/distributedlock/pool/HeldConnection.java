package io.distributedlock.pool;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * What a thread has taken from a connection pool.
 *
 * @param pool the pool
 * @param count how many connections it has, including those of suspended transactions
 * @param giveBack returns its only connection when the same thread runs it; null unless
 * that is idle and may be taken back
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record HeldConnection(ConnectionPool pool, int count, @Nullable Runnable giveBack) {

}

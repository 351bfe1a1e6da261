package io.distributedlock.transaction.fence;

import java.time.Duration;
import java.util.List;

import io.distributedlock.InternalApi;

/**
 * The properties {@code distributed-lock.fence.*}.
 *
 * @param keyPrefix the prefix of the keys in the store. Locks with different prefixes
 * have different rows
 * @param transactionManagers the names of the beans to fence, or none for all
 * @param createsEmbeddedTable whether to create a missing table in an embedded database
 * @param createsTable whether to create a missing table in any database
 * @param timeout how long a holder may stall between its check and its commit
 * @param retention how long an unused row is kept at least
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record FenceSettings(String keyPrefix, List<String> transactionManagers, boolean createsEmbeddedTable,
		boolean createsTable, Duration timeout, Duration retention) {

}

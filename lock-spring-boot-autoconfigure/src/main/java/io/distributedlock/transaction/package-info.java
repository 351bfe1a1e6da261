/**
 * Integrates locks with Spring's transactions. A lock that is released inside a
 * transaction stays held until the transaction has completed, a transaction does not
 * commit after its thread has lost a lock, and a holder is warned if it may use data that
 * was read before the lock. Begin with {@code TransactionPostProcessor}, which connects
 * the beans. {@code ThreadTransactions} handles blocking calls, and
 * {@code ReactiveTransactionScopes} handles reactive ones. This package needs Spring's
 * transaction support.
 */
@NullMarked
package io.distributedlock.transaction;

import org.jspecify.annotations.NullMarked;

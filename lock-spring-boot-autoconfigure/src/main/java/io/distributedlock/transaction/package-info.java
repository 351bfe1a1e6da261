/**
 * Locks and transactions. {@code ThreadTransactions} and
 * {@code ReactiveTransactionScopes} keep locks until the transaction around them has
 * completed. {@code CommitGuard} prevents a commit after the loss of a lock. Needs
 * Spring's transaction support.
 */
@NullMarked
package io.distributedlock.transaction;

import org.jspecify.annotations.NullMarked;

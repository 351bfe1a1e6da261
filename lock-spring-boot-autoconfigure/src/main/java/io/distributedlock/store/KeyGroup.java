package io.distributedlock.store;

import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * The keys in the store that make up one lease of the engine.
 */
interface KeyGroup {

	/**
	 * Return the requests that renew the lease.
	 */
	List<LeaseRequest> renewals();

	/**
	 * Combine the replies to the {@link #renewals()}.
	 */
	RenewReply renewed(List<RenewReply> replies);

	/**
	 * Do what {@link LockStore#release} does for one key.
	 */
	CompletionStage<Boolean> release();

	/**
	 * Do what {@link LockStore#keep} does for one key.
	 */
	CompletionStage<Boolean> keep();

}

package io.distributedlock.recipes.brokers;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;

import org.springframework.beans.factory.annotation.Autowired;

/**
 * Gives a listener the manual's fallback.
 */
class DuplicateDropper {

	@Autowired
	Journal journal;

	void dropDuplicate(String id, LockNotAcquiredException reason) {
		if (!(reason instanceof DuplicateCallException)) {
			throw reason;
		}
	}

}

package io.distributedlock.recipes.keys;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockLeases;

final class Held {

	private Held() {
	}

	/**
	 * Return the whole keys of a call's locks.
	 * @param leases the leases, or null if the call was not intercepted
	 */
	static List<String> keys(LockLeases leases) {
		List<String> keys = new ArrayList<>();
		if (leases != null) {
			leases.forEach((lease) -> keys.add(lease.key()));
		}
		return keys;
	}

}

package io.distributedlock.recipes.checkout;

import java.util.Set;

import io.distributedlock.DistributedLock;

import org.springframework.stereotype.Service;

@Service
class Carrier {

	@DistributedLock(name = "carrier", permits = "5")
	long quote(Set<Long> productIds) {
		return 490; // call the carrier's API here
	}

}

package io.distributedlock.redis.replica;

import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.TestStores;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;

/**
 * With {@code wait-for-replicas}, a store requires both replicas without being told their
 * number, and {@code min-replicas} stays the lower bound.
 */
class RequiredReplicasOfThePrimaryIntegrationTests extends RequiredReplicasIntegrationTests {

	@Override
	public RedisLockStore store(TestStores factory, RedisServerProcess server, RequiredReplicas replicas) {
		ReplicatedRedis.awaitConfirmations(server, 2);
		boolean both = replicas.count() == 2;
		RedisLockStore store = super.store(factory, server,
				both ? new RequiredReplicas(0, replicas.timeout()) : replicas);
		store.setWaitForReplicas(replicas.count() > 0);
		return store;
	}

}

package io.distributedlock.benchmarks.redis;

/**
 * How clients find the server that has a lock.
 */
public enum Topology {

	/**
	 * At one address.
	 */
	SINGLE,

	/**
	 * Through three Sentinels.
	 */
	SENTINEL,

	/**
	 * In a Cluster of three primaries.
	 */
	CLUSTER

}

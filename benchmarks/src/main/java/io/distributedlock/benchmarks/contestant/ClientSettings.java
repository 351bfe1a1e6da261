package io.distributedlock.benchmarks.contestant;

import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * How a client is to be set up. Everything else is the default of the library.
 *
 * @param ports where Redis listens, on the loopback interface: one server, or the nodes
 * of a quorum or a Cluster
 * @param cluster whether the servers are a Cluster
 * @param sentinels where the Sentinels of the one server listen, if it has any
 * @param ttl how long a lock outlives a holder that has died
 * @param renewed whether locks will be held for longer than that. Libraries that do not
 * renew by default are then told to
 */
public record ClientSettings(List<Integer> ports, boolean cluster, List<Integer> sentinels, Duration ttl,
		boolean renewed) implements Serializable {

	/**
	 * The name under which the Sentinels know their primary.
	 */
	public static final String PRIMARY_NAME = "primary";

	/**
	 * The longest time to wait for a lock, where a library needs to be told one.
	 */
	static final Duration WAIT_TIME = Duration.ofSeconds(60);

	static final String HOST = "127.0.0.1";

	private static final Duration DEFAULT_TTL = Duration.ofSeconds(30);

	/**
	 * Return the settings of most measures.
	 * @param ports where Redis listens
	 * @param cluster whether the servers are a Cluster
	 * @return the settings
	 */
	public static ClientSettings defaults(List<Integer> ports, boolean cluster) {
		return new ClientSettings(List.copyOf(ports), cluster, List.of(), DEFAULT_TTL, false);
	}

	/**
	 * Return where the first server listens.
	 */
	int port() {
		return this.ports.get(0);
	}

	boolean isQuorum() {
		return this.ports.size() > 1 && !this.cluster;
	}

	/**
	 * Return the properties that connect a Spring Boot application to the server, its
	 * Sentinels or the Cluster.
	 */
	Map<String, Object> redisProperties() {
		if (!this.sentinels.isEmpty()) {
			return Map.of("spring.data.redis.sentinel.master", PRIMARY_NAME, "spring.data.redis.sentinel.nodes",
					this.sentinels.stream().map((port) -> HOST + ":" + port).collect(Collectors.joining(",")));
		}
		return this.cluster ? Map.of("spring.data.redis.cluster.nodes", HOST + ":" + port())
				: Map.of("spring.data.redis.host", HOST, "spring.data.redis.port", port());
	}

	/**
	 * Return a started connection factory, to be destroyed by the caller.
	 */
	LettuceConnectionFactory connectionFactory() {
		LettuceConnectionFactory factory = this.cluster
				? new LettuceConnectionFactory(new RedisClusterConfiguration().clusterNode(HOST, port()))
				: new LettuceConnectionFactory(HOST, port());
		factory.afterPropertiesSet();
		factory.start();
		return factory;
	}

	/**
	 * Let clients find the server through Sentinels.
	 * @param sentinels where they listen; empty for none
	 * @return settings with these Sentinels
	 */
	public ClientSettings withSentinels(List<Integer> sentinels) {
		return new ClientSettings(this.ports, this.cluster, List.copyOf(sentinels), this.ttl, this.renewed);
	}

	/**
	 * Set the time to live.
	 * @param ttl the time to live
	 * @return settings with that time to live
	 */
	public ClientSettings withTtl(Duration ttl) {
		return new ClientSettings(this.ports, this.cluster, this.sentinels, ttl, this.renewed);
	}

	/**
	 * Ask for locks that are renewed while they are held.
	 * @return settings with renewal
	 */
	public ClientSettings withRenewal() {
		return new ClientSettings(this.ports, this.cluster, this.sentinels, this.ttl, true);
	}

}

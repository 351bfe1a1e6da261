package io.distributedlock.redis.internal;

import java.util.List;
import java.util.Map;

import io.distributedlock.InternalApi;

/**
 * Eviction policy of a server. It may remove locks to make room for other keys.
 *
 * @param policy the {@code maxmemory-policy} of the server
 * @param limited whether there is a limit at which it applies
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record EvictionPolicy(String policy, boolean limited) {

	/**
	 * The policy of a server that does not reveal it.
	 */
	public static final EvictionPolicy UNKNOWN = new EvictionPolicy("unknown", false);

	private static final String SAFE = "noeviction";

	/**
	 * Read the policy of a server.
	 * @param memory the reply to {@code INFO memory}
	 * @return the policy
	 */
	public static EvictionPolicy read(String memory) {
		Map<String, String> properties = Replies.info(memory);
		String policy = properties.get("maxmemory_policy");
		return (policy != null) ? new EvictionPolicy(policy, !"0".equals(properties.get("maxmemory"))) : UNKNOWN;
	}

	/**
	 * Return a warning if the server may remove locks.
	 * @param server the name of the server in the warning
	 * @return one sentence or none
	 */
	public List<String> warnings(String server) {
		if (!this.limited || SAFE.equals(this.policy)) {
			return List.of();
		}
		return List.of(("%s may remove locks when its memory is full, as its 'maxmemory-policy' is '%s'. "
				+ "Set it to '%s', but a full server then refuses all locks. So first move any cache that fills it, "
				+ "without the locks, as in docs/reference/redis.md#moving-caches.")
			.formatted(server, this.policy, SAFE));
	}

}

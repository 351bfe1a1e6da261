package io.distributedlock.autoconfigure;

import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

import io.distributedlock.redis.redlock.NodeSettings;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.StaticCredentialsProvider;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.util.StringUtils;

/**
 * Reads the nodes of a quorum from the properties. Error messages have no passwords.
 */
final class RedlockServers {

	private static final String PROPERTY = "distributed-lock.redlock.nodes";

	private static final int MIN_NODES = 3;

	private final RedlockProperties properties;

	private final ObjectProvider<SslBundles> sslBundles;

	RedlockServers(RedlockProperties properties, ObjectProvider<SslBundles> sslBundles) {
		this.properties = properties;
		this.sslBundles = sslBundles;
	}

	/**
	 * Return the servers.
	 * @throws NoLockStoreException if they cannot form a quorum
	 */
	List<NodeSettings> get() {
		List<NodeSettings> servers = new ArrayList<>();
		for (RedlockProperties.Node node : this.properties.getNodes()) {
			servers.add(server(node, "%s[%d]".formatted(PROPERTY, servers.size())));
		}
		Set<String> addresses = new LinkedHashSet<>();
		for (NodeSettings server : servers) {
			if (!addresses.add(server.address())) {
				throw new NoLockStoreException("The property '%s' names the node %s twice.".formatted(PROPERTY, server),
						"Give each node a server of its own.");
			}
		}
		if (servers.size() < MIN_NODES || servers.size() % 2 == 0) {
			throw new NoLockStoreException(
					"The property '%s' names %d nodes%s.".formatted(PROPERTY, servers.size(),
							addresses.isEmpty() ? "" : ": " + String.join(", ", addresses)),
					"Name an odd number of nodes, at least three. An even number tolerates no more failures.");
		}
		return servers;
	}

	private NodeSettings server(RedlockProperties.Node node, String name) {
		String text = node.getUri();
		if (!StringUtils.hasText(text)) {
			throw new NoLockStoreException("The property '%s' has no URI.".formatted(name),
					"Set it to the URI of a node.");
		}
		RedisURI uri;
		boolean hasCredentials;
		try {
			hasCredentials = URI.create(text).getRawUserInfo() != null;
			uri = RedisURI.create(text);
		}
		catch (IllegalArgumentException ex) {
			throw notARedisUri(name);
		}
		if (!uri.getSentinels().isEmpty() || (uri.getHost() == null && uri.getSocket() == null)) {
			throw notARedisUri(name);
		}
		logIn(uri, node, hasCredentials);
		String bundle = (node.getSslBundle() != null) ? node.getSslBundle() : this.properties.getSslBundle();
		SslOptions sslOptions = SslOptions.create();
		if (StringUtils.hasText(bundle)) {
			uri.setSsl(true);
			sslOptions = BootRedisConnection.sslOptions(this.sslBundles.getObject().getBundle(bundle));
		}
		return new NodeSettings(uri, sslOptions, timeout(name, "node-timeout", node.getNodeTimeout()),
				timeout(name, "connect-timeout", node.getConnectTimeout()));
	}

	private static @Nullable Duration timeout(String node, String name, @Nullable Duration timeout) {
		if (timeout != null) {
			PropertyCheck.duration("%s.%s".formatted(node.substring(PropertyCheck.PREFIX.length()), name), timeout,
					Duration.ofMillis(1));
		}
		return timeout;
	}

	private static NoLockStoreException notARedisUri(String name) {
		return new NoLockStoreException("The property '%s' is not the URI of a Redis node.".formatted(name),
				"Write it as 'redis://host:port' or 'redis://user:password@host:port', with 'rediss' for TLS, and "
						+ "percent-encode special characters of user and password.");
	}

	private void logIn(RedisURI uri, RedlockProperties.Node node, boolean hasCredentials) {
		if (StringUtils.hasText(node.getPassword())) {
			logIn(uri, node.getUsername(), node.getPassword());
		}
		else if (hasCredentials) {
			logIn(uri, uri.getCredentialsProvider().resolveCredentials().block());
		}
		else if (StringUtils.hasText(this.properties.getPassword())) {
			logIn(uri, this.properties.getUsername(), this.properties.getPassword());
		}
	}

	private static void logIn(RedisURI uri, @Nullable String username, String password) {
		logIn(uri, RedisCredentials.just(StringUtils.hasText(username) ? username : null, password));
	}

	/**
	 * Lettuce sometimes rejects the first command on a connection if its credentials are
	 * not static.
	 */
	private static void logIn(RedisURI uri, @Nullable RedisCredentials credentials) {
		uri.setCredentialsProvider(new StaticCredentialsProvider(credentials));
	}

}

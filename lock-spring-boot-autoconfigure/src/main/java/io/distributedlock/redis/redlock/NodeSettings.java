package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Locale;

import io.distributedlock.InternalApi;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import org.jspecify.annotations.Nullable;

import org.springframework.util.Assert;

/**
 * Address of a node, and the settings to connect to it.
 *
 * @param uri the address, the user, the password, the database and whether to use TLS
 * @param sslOptions the keys and certificates, if TLS is used
 * @param nodeTimeout how long to wait for the vote of this node, or null for the time of
 * the {@link RedlockSettings}
 * @param connectTimeout how long to wait for a connection to this node, or null for the
 * time of the {@link RedlockSettings}
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record NodeSettings(RedisURI uri, SslOptions sslOptions, @Nullable Duration nodeTimeout,
		@Nullable Duration connectTimeout) {

	/**
	 * Check the settings.
	 */
	public NodeSettings {
		Assert.isTrue(uri.getSentinels().isEmpty(), "'uri' must be that of a node, not of a Sentinel");
	}

	/**
	 * Return the settings of the node at a URI.
	 * @param uri such as {@code redis://user:password@host:6379} or {@code rediss://host}
	 * @return the settings
	 */
	public static NodeSettings of(String uri) {
		RedisURI parsed = RedisURI.create(uri);
		// If the host has an underscore, Lettuce takes the port for a part of it
		if (parsed.getHost() != null && parsed.getHost().matches("[^:]+:\\d+")) {
			String[] address = parsed.getHost().split(":", 2);
			parsed.setHost(address[0]);
			parsed.setPort(Integer.parseInt(address[1]));
			Assert.isTrue(parsed.getPort() <= 65535, "The port of 'uri' is out of range");
		}
		return new NodeSettings(parsed, SslOptions.create(), null, null);
	}

	/**
	 * Return the address of the node, without the password.
	 * @return host and port, or the path of a socket
	 */
	public String address() {
		String socket = this.uri.getSocket();
		return (socket != null) ? socket
				: "%s:%s".formatted(this.uri.getHost().toLowerCase(Locale.ROOT), this.uri.getPort());
	}

	@Override
	public String toString() {
		return address();
	}

}

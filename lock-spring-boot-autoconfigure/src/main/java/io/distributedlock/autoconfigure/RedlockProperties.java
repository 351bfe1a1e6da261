package io.distributedlock.autoconfigure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Properties for locks on a quorum of independent Redis nodes.
 *
 * @since 0.1.0
 * @see DistributedLockProperties#getRedlock()
 * @hidden
 */
@InternalApi
public class RedlockProperties {

	/**
	 * Comma-separated list of the nodes as URIs, 'redis://user:password@host:port', or
	 * 'rediss://...' for TLS. An odd number, at least three. If set, locks are kept on
	 * these nodes instead of the Redis of 'spring.data.redis.*'.
	 */
	private List<Node> nodes = new ArrayList<>();

	/**
	 * User for nodes without credentials of their own.
	 */
	private @Nullable String username;

	/**
	 * Password for nodes without credentials of their own.
	 */
	private @Nullable String password;

	/**
	 * Name of the SSL bundle for nodes without one of their own. If set, all nodes use
	 * TLS.
	 */
	private @Nullable String sslBundle;

	/**
	 * How long to wait for the vote of a node. If not set, it is derived from the time to
	 * live of the lock, the round trip and the response timeout.
	 */
	private @Nullable Duration nodeTimeout;

	/**
	 * How long to wait for a connection to a node.
	 */
	private Duration connectTimeout = Duration.ofSeconds(1);

	/**
	 * Longest time to live that a lock may have. A node that has restarted does not vote
	 * for that long, because it may have lost locks.
	 */
	private Duration maxTtl = Duration.ofSeconds(30);

	/**
	 * Whether the nodes keep every write (appendonly yes, appendfsync always), so that
	 * they may vote at once after a restart.
	 */
	private boolean nodesPersistEveryWrite;

	/**
	 * Shortest time to remember the last fencing token of a lock. Must be longer than the
	 * largest difference between the clocks of the nodes. A longer time to live of the
	 * lock prolongs it, even after a release.
	 */
	private Duration fenceTtl = Duration.ofSeconds(60);

	/**
	 * Largest difference between the clock of a node and that of this machine without a
	 * warning.
	 */
	private Duration maxClockSkew = Duration.ofMillis(500);

	public List<Node> getNodes() {
		return this.nodes;
	}

	public void setNodes(List<Node> nodes) {
		this.nodes = nodes;
	}

	public @Nullable String getUsername() {
		return this.username;
	}

	public void setUsername(@Nullable String username) {
		this.username = username;
	}

	public @Nullable String getPassword() {
		return this.password;
	}

	public void setPassword(@Nullable String password) {
		this.password = password;
	}

	public @Nullable String getSslBundle() {
		return this.sslBundle;
	}

	public void setSslBundle(@Nullable String sslBundle) {
		this.sslBundle = sslBundle;
	}

	public @Nullable Duration getNodeTimeout() {
		return this.nodeTimeout;
	}

	public void setNodeTimeout(@Nullable Duration nodeTimeout) {
		this.nodeTimeout = nodeTimeout;
	}

	public Duration getConnectTimeout() {
		return this.connectTimeout;
	}

	public void setConnectTimeout(Duration connectTimeout) {
		this.connectTimeout = connectTimeout;
	}

	public Duration getMaxTtl() {
		return this.maxTtl;
	}

	public void setMaxTtl(Duration maxTtl) {
		this.maxTtl = maxTtl;
	}

	public boolean isNodesPersistEveryWrite() {
		return this.nodesPersistEveryWrite;
	}

	public void setNodesPersistEveryWrite(boolean nodesPersistEveryWrite) {
		this.nodesPersistEveryWrite = nodesPersistEveryWrite;
	}

	public Duration getFenceTtl() {
		return this.fenceTtl;
	}

	public void setFenceTtl(Duration fenceTtl) {
		this.fenceTtl = fenceTtl;
	}

	public Duration getMaxClockSkew() {
		return this.maxClockSkew;
	}

	public void setMaxClockSkew(Duration maxClockSkew) {
		this.maxClockSkew = maxClockSkew;
	}

	/**
	 * A node, in short form its URI.
	 */
	public static class Node {

		/**
		 * URI of the node, with or without user and password.
		 */
		private @Nullable String uri;

		/**
		 * User for the node, if it is not in the URI.
		 */
		private @Nullable String username;

		/**
		 * Password for the node, if it is not in the URI.
		 */
		private @Nullable String password;

		/**
		 * Name of the SSL bundle of the node. If set, the node uses TLS.
		 */
		private @Nullable String sslBundle;

		/**
		 * How long to wait for the vote of the node. If not set, as long as for the
		 * others.
		 */
		private @Nullable Duration nodeTimeout;

		/**
		 * How long to wait for a connection to the node. If not set, as long as for the
		 * others.
		 */
		private @Nullable Duration connectTimeout;

		/**
		 * Return a node with this URI and no other settings.
		 * @param uri the URI
		 * @return the node
		 */
		public static Node of(String uri) {
			Node node = new Node();
			node.setUri(uri);
			return node;
		}

		public @Nullable String getUri() {
			return this.uri;
		}

		public void setUri(@Nullable String uri) {
			this.uri = uri;
		}

		public @Nullable String getUsername() {
			return this.username;
		}

		public void setUsername(@Nullable String username) {
			this.username = username;
		}

		public @Nullable String getPassword() {
			return this.password;
		}

		public void setPassword(@Nullable String password) {
			this.password = password;
		}

		public @Nullable String getSslBundle() {
			return this.sslBundle;
		}

		public void setSslBundle(@Nullable String sslBundle) {
			this.sslBundle = sslBundle;
		}

		public @Nullable Duration getNodeTimeout() {
			return this.nodeTimeout;
		}

		public void setNodeTimeout(@Nullable Duration nodeTimeout) {
			this.nodeTimeout = nodeTimeout;
		}

		public @Nullable Duration getConnectTimeout() {
			return this.connectTimeout;
		}

		public void setConnectTimeout(@Nullable Duration connectTimeout) {
			this.connectTimeout = connectTimeout;
		}

	}

}

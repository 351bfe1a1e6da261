package io.distributedlock.testsupport;

/**
 * A target for a proxy that leads new connections to another server, as a DNS name or a
 * load balancer does. Open connections stay where they are.
 */
public final class MovableAddress implements RedisEndpoint {

	private volatile RedisEndpoint server;

	public MovableAddress(RedisEndpoint server) {
		this.server = server;
	}

	public void moveTo(RedisEndpoint server) {
		this.server = server;
	}

	@Override
	public String host() {
		return this.server.host();
	}

	@Override
	public int port() {
		return this.server.port();
	}

}

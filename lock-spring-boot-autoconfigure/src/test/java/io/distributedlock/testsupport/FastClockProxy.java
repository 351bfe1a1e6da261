package io.distributedlock.testsupport;

import java.io.IOException;

/**
 * A proxy whose Redis answers {@code TIME} with a clock that is two seconds ahead.
 * Scripts still see the right time.
 */
public final class FastClockProxy implements RedisEndpoint, AutoCloseable {

	private static final String FAST_TIME = "local t = redis.call('TIME') return {tostring(t[1] + 2), t[2]}";

	private final ScriptProxy proxy;

	public FastClockProxy(RedisEndpoint redis) {
		this.proxy = new ScriptProxy(redis, new ScriptProxy.Replacement() {

			@Override
			public byte[] of(String source, RespMessage call) {
				return call.raw();
			}

			@Override
			public byte[] ofCommand(RespMessage command) {
				return command.text().equals("TIME") ? RespClient.encode("EVAL", FAST_TIME, "0") : command.raw();
			}

		});
	}

	@Override
	public String host() {
		return LOOPBACK;
	}

	@Override
	public int port() {
		return this.proxy.port();
	}

	@Override
	public void close() throws IOException {
		this.proxy.close();
	}

}

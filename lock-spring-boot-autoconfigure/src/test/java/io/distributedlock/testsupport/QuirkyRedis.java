package io.distributedlock.testsupport;

import java.io.IOException;
import java.util.List;

/**
 * A real Redis behind a proxy that gives it one {@link Quirk} of another server.
 */
public final class QuirkyRedis implements RedisEndpoint, AutoCloseable {

	private final RedisServerProcess redis;

	private final ScriptProxy proxy;

	public QuirkyRedis(Quirk quirk, String... extraArguments) {
		this.redis = RedisServerProcess.start(extraArguments);
		this.proxy = new ScriptProxy(this.redis, (source, call) -> {
			String[] words = ((List<?>) call.value()).stream().map(String::valueOf).toArray(String[]::new);
			words[0] = "EVAL";
			words[1] = quirk.applyTo(source);
			return RespClient.encode(words);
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
		this.redis.close();
	}

}

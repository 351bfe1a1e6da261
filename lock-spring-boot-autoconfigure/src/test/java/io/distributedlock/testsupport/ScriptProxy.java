package io.distributedlock.testsupport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.FutureTask;

import org.springframework.data.redis.core.script.DigestUtils;

/**
 * A proxy that replaces each call of a script with another request.
 */
final class ScriptProxy implements AutoCloseable {

	private final ConcurrentMap<String, String> sources = new ConcurrentHashMap<>();

	private final RedisEndpoint redis;

	private final Replacement replacement;

	private final ServerSocket listener;

	ScriptProxy(RedisEndpoint redis, Replacement replacement) {
		this.redis = redis;
		this.replacement = replacement;
		try {
			this.listener = new ServerSocket(0, 0, InetAddress.getByName(RedisEndpoint.LOOPBACK));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		start(this::serveNextClient);
	}

	int port() {
		return this.listener.getLocalPort();
	}

	static Socket connect(RedisEndpoint redis) throws IOException {
		Socket socket = new Socket(redis.host(), redis.port());
		socket.setTcpNoDelay(true);
		return socket;
	}

	private boolean serveNextClient() throws IOException {
		try (Socket client = this.listener.accept(); Socket server = connect(this.redis)) {
			start(this::serveNextClient);
			client.setTcpNoDelay(true);
			start(() -> server.getInputStream().transferTo(client.getOutputStream()));
			RespReader requests = new RespReader(client.getInputStream());
			while (true) {
				server.getOutputStream().write(replace(requests.read()));
			}
		}
	}

	private byte[] replace(RespMessage request) throws IOException {
		List<?> words = (List<?>) Objects.requireNonNull(request.value());
		if (request.text().startsWith("SCRIPT LOAD")) {
			remember(words.get(2));
		}
		String source = switch (String.valueOf(words.get(0))) {
			case "EVAL" -> remember(words.get(1));
			case "EVALSHA" -> this.sources.get(String.valueOf(words.get(1)));
			default -> null;
		};
		return (source != null) ? this.replacement.of(source, request) : this.replacement.ofCommand(request);
	}

	private String remember(Object script) {
		String source = script.toString();
		this.sources.put(DigestUtils.sha1DigestAsHex(source), source);
		return source;
	}

	/**
	 * Start a task that ends with an exception when its connection is closed.
	 */
	private static void start(Callable<?> task) {
		Thread thread = new Thread(new FutureTask<>(task), "script-proxy");
		thread.setDaemon(true);
		thread.start();
	}

	@Override
	public void close() throws IOException {
		this.listener.close();
	}

	/**
	 * Returns the request that Redis gets instead of the call of a script.
	 */
	interface Replacement {

		byte[] of(String source, RespMessage call) throws IOException;

		/**
		 * Return the request that Redis gets instead of any other command.
		 */
		default byte[] ofCommand(RespMessage command) {
			return command.raw();
		}

	}

}

package io.distributedlock.testsupport;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

import org.junit.jupiter.api.Assumptions;

import org.springframework.core.io.ClassPathResource;
import org.springframework.data.redis.core.script.DigestUtils;

/**
 * A Redis behind a proxy that runs all scripts in an installed Lua 5.4, one at a time.
 * Redis gets their commands, and then a script that returns the result, so that replies
 * keep their order.
 */
public final class Lua54Proxy implements RedisEndpoint, AutoCloseable {

	private final ConcurrentMap<String, String> sources = new ConcurrentHashMap<>();

	private final Lock running = new ReentrantLock();

	private final RedisServerProcess redis;

	private final Path faults;

	private final Process lua;

	private final RespReader commands;

	private final Socket scripts;

	private final RespReader replies;

	private final ServerSocket listener;

	/**
	 * Start the server and the interpreter. Without {@code lua5.4}, tests are skipped.
	 */
	public Lua54Proxy() {
		Optional<Path> interpreter = InstalledRedis.onThePath("lua5.4").findFirst();
		Assumptions.assumeTrue(interpreter.isPresent(), "No lua5.4 is installed");
		try {
			String program = new ClassPathResource("run-scripts.lua", Lua54Proxy.class).getFile().getPath();
			this.faults = Files.createTempFile("lua-faults-", ".log");
			this.lua = new ProcessBuilder(interpreter.orElseThrow().toString(), program)
				.redirectError(this.faults.toFile())
				.start();
			this.commands = new RespReader(this.lua.getInputStream());
			this.redis = RedisServerProcess.start();
			this.scripts = connect();
			this.replies = new RespReader(this.scripts.getInputStream());
			this.listener = new ServerSocket(0, 0, InetAddress.getByName(LOOPBACK));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		start(this::serveNextClient);
	}

	@Override
	public String host() {
		return LOOPBACK;
	}

	@Override
	public int port() {
		return this.listener.getLocalPort();
	}

	/**
	 * Return the errors of Lua so far, including those that a script has caught.
	 * @return one line for each
	 * @throws IOException if they cannot be read
	 */
	public List<String> faults() throws IOException {
		return Files.readAllLines(this.faults);
	}

	private Socket connect() throws IOException {
		Socket socket = new Socket(LOOPBACK, this.redis.port());
		socket.setTcpNoDelay(true);
		return socket;
	}

	private boolean serveNextClient() throws IOException {
		try (Socket client = this.listener.accept(); Socket server = connect()) {
			start(this::serveNextClient);
			client.setTcpNoDelay(true);
			start(() -> server.getInputStream().transferTo(client.getOutputStream()));
			RespReader requests = new RespReader(client.getInputStream());
			while (true) {
				server.getOutputStream().write(replace(requests.read()).raw());
			}
		}
	}

	private RespMessage replace(RespMessage request) throws IOException {
		List<?> words = (List<?>) Objects.requireNonNull(request.value());
		if (request.text().startsWith("SCRIPT LOAD")) {
			remember(words.get(2));
		}
		String source = switch (String.valueOf(words.get(0))) {
			case "EVAL" -> remember(words.get(1));
			case "EVALSHA" -> this.sources.get(String.valueOf(words.get(1)));
			default -> null;
		};
		return (source != null) ? run(source.getBytes(StandardCharsets.UTF_8), request) : request;
	}

	private String remember(Object script) {
		String source = script.toString();
		this.sources.put(DigestUtils.sha1DigestAsHex(source), source);
		return source;
	}

	private RespMessage run(byte[] source, RespMessage request) throws IOException {
		this.running.lock();
		try {
			OutputStream input = this.lua.getOutputStream();
			input.write(("$" + source.length + "\r\n").getBytes(StandardCharsets.UTF_8));
			input.write(source);
			input.write("\r\n".getBytes(StandardCharsets.UTF_8));
			input.write(request.raw());
			while (true) {
				input.flush();
				RespMessage command = this.commands.read();
				if (command.text().startsWith("EVAL")) {
					return command;
				}
				this.scripts.getOutputStream().write(command.raw());
				input.write(this.replies.read().raw());
			}
		}
		finally {
			this.running.unlock();
		}
	}

	/**
	 * Start a task that ends with an exception when its connection is closed.
	 */
	private static void start(Callable<?> task) {
		Thread thread = new Thread(new FutureTask<>(task), "lua-proxy");
		thread.setDaemon(true);
		thread.start();
	}

	@Override
	public void close() throws IOException {
		this.listener.close();
		this.scripts.close();
		this.lua.destroyForcibly();
		this.redis.close();
		Files.delete(this.faults);
	}

}

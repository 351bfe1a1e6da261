package io.distributedlock.testsupport;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

import org.junit.jupiter.api.Assumptions;

import org.springframework.core.io.ClassPathResource;

/**
 * A Redis behind a proxy that runs all scripts in an installed Lua 5.4, one at a time.
 * Redis gets their commands, and then a script that returns the result, so that replies
 * keep their order.
 */
public final class Lua54Proxy implements RedisEndpoint, AutoCloseable {

	private final Lock running = new ReentrantLock();

	private final RedisServerProcess redis;

	private final Path faults;

	private final Process lua;

	private final RespReader commands;

	private final Socket scripts;

	private final RespReader replies;

	private final ScriptProxy proxy;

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
			this.scripts = ScriptProxy.connect(this.redis);
			this.replies = new RespReader(this.scripts.getInputStream());
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		this.proxy = new ScriptProxy(this.redis,
				(source, call) -> run(source.getBytes(StandardCharsets.UTF_8), call).raw());
	}

	@Override
	public String host() {
		return LOOPBACK;
	}

	@Override
	public int port() {
		return this.proxy.port();
	}

	/**
	 * Return the errors of Lua so far, including those that a script has caught.
	 * @return one line for each
	 * @throws IOException if they cannot be read
	 */
	public List<String> faults() throws IOException {
		return Files.readAllLines(this.faults);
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

	@Override
	public void close() throws IOException {
		this.proxy.close();
		this.scripts.close();
		this.lua.destroyForcibly();
		this.redis.close();
		Files.delete(this.faults);
	}

}

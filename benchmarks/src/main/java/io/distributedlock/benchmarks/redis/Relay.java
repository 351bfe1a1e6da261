package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * A port in front of a server. It can lead new connections to another server, delay
 * replies, and withhold what the server sends to its replicas.
 */
final class Relay implements AutoCloseable {

	private final LoopbackPort port;

	private volatile int target;

	private volatile boolean stalled;

	private volatile long heldUntil = System.nanoTime();

	Relay(int target) throws IOException {
		this.target = target;
		this.port = new LoopbackPort(this::serve);
	}

	int port() {
		return this.port.number();
	}

	void moveTo(int target) {
		this.target = target;
	}

	void stallReplication() {
		this.stalled = true;
	}

	void holdReplies(Duration time) {
		this.heldUntil = System.nanoTime() + time.toNanos();
	}

	private void serve(Socket client) throws IOException {
		try (client; Socket server = new Socket(InetAddress.getLoopbackAddress(), this.target)) {
			AtomicBoolean replica = new AtomicBoolean();
			this.port.start(() -> copy(server, client, (reply) -> {
				while (this.heldUntil - System.nanoTime() > 0) {
					LockSupport.parkNanos(this.heldUntil - System.nanoTime());
				}
				return !(replica.get() && this.stalled);
			}));
			copy(client, server, (request) -> {
				replica.compareAndSet(false, request.contains("PSYNC"));
				return true;
			});
		}
	}

	private static void copy(Socket from, Socket to, Predicate<String> passes) throws IOException {
		byte[] buffer = new byte[16_384];
		try (from; to) {
			to.setTcpNoDelay(true);
			for (int length = from.getInputStream().read(buffer); length > 0; length = from.getInputStream()
				.read(buffer)) {
				if (passes.test(new String(buffer, 0, length, StandardCharsets.ISO_8859_1))) {
					to.getOutputStream().write(buffer, 0, length);
				}
			}
		}
	}

	@Override
	public void close() throws IOException {
		this.port.close();
	}

}

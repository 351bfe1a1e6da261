package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.locks.LockSupport;

/**
 * A port behind which a server seems to be a round trip away. As on a network, many
 * messages travel at once. All of the delay is on the way back, which is the same to
 * clients and takes less CPU from them.
 */
final class DistantPort implements AutoCloseable {

	private static final int MAX_PACKETS = 4096;

	private final LoopbackPort port;

	private final int serverPort;

	private volatile long roundTrip;

	DistantPort(int serverPort, Duration roundTrip) throws IOException {
		this.serverPort = serverPort;
		this.roundTrip = roundTrip.toNanos();
		this.port = new LoopbackPort(this::serve);
	}

	void setRoundTrip(Duration roundTrip) {
		this.roundTrip = roundTrip.toNanos();
	}

	int port() {
		return this.port.number();
	}

	private void serve(Socket client) throws IOException, InterruptedException {
		try (client; Socket server = new Socket(InetAddress.getLoopbackAddress(), this.serverPort)) {
			client.setTcpNoDelay(true);
			server.setTcpNoDelay(true);
			BlockingQueue<Packet> travelling = new ArrayBlockingQueue<>(MAX_PACKETS);
			this.port.start(() -> {
				try (server) {
					client.getInputStream().transferTo(server.getOutputStream());
				}
			});
			this.port.start(() -> read(server, travelling));
			for (Packet packet = travelling.take(); packet.bytes.length > 0; packet = travelling.take()) {
				while (packet.arrival - System.nanoTime() > 0) {
					LockSupport.parkNanos(packet.arrival - System.nanoTime());
				}
				client.getOutputStream().write(packet.bytes);
			}
		}
	}

	/**
	 * Read until the connection ends, which an empty packet marks.
	 */
	private void read(Socket server, BlockingQueue<Packet> travelling) throws IOException, InterruptedException {
		byte[] buffer = new byte[65_536];
		try (InputStream replies = server.getInputStream()) {
			for (int length = replies.read(buffer); length > 0; length = replies.read(buffer)) {
				travelling.put(new Packet(Arrays.copyOf(buffer, length), System.nanoTime() + this.roundTrip));
			}
		}
		finally {
			travelling.put(new Packet(new byte[0], 0));
		}
	}

	@Override
	public void close() throws IOException {
		this.port.close();
	}

	private static final class Packet {

		private final byte[] bytes;

		private final long arrival;

		Packet(byte[] bytes, long arrival) {
			this.bytes = bytes;
			this.arrival = arrival;
		}

	}

}

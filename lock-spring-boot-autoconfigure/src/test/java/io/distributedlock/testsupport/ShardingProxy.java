package io.distributedlock.testsupport;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A proxy that spreads keys over two servers as twemproxy does: it routes a command by
 * the hash tag of its first key, and closes a connection that tries to subscribe. Like
 * some managed services, it sends plain reads to a replica. That replica never catches
 * up.
 */
public final class ShardingProxy implements RedisEndpoint, AutoCloseable {

	private final RedisServerProcess even = RedisServerProcess.start();

	private final RedisServerProcess odd = RedisServerProcess.start();

	private final RedisServerProcess replica = RedisServerProcess.start();

	private final List<String> reads = new CopyOnWriteArrayList<>();

	private final ServerSocket listener;

	/**
	 * Start the servers and listen on a free port.
	 * @throws IOException if there is none
	 */
	public ShardingProxy() throws IOException {
		this.listener = new ServerSocket(0, 0, InetAddress.getByName(LOOPBACK));
		serveNextClient();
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
	 * Return the commands that the replica has answered.
	 * @return the commands with their arguments
	 */
	public List<String> reads() {
		return this.reads;
	}

	private void serveNextClient() {
		Thread thread = new Thread(() -> {
			try (Socket client = this.listener.accept()) {
				serveNextClient();
				serve(client);
			}
			catch (IOException ex) {
				// The client or the proxy was closed
			}
		}, "sharding-proxy");
		thread.setDaemon(true);
		thread.start();
	}

	private void serve(Socket client) throws IOException {
		try (Socket first = new Socket(LOOPBACK, this.even.port());
				Socket second = new Socket(LOOPBACK, this.odd.port());
				Socket behind = new Socket(LOOPBACK, this.replica.port())) {
			RespReader requests = new RespReader(client.getInputStream());
			for (RespMessage request = requests.read(); !request.text().startsWith("SUBSCRIBE"); request = requests
				.read()) {
				Socket shard = (firstTag(request).hashCode() % 2 != 0) ? second : first;
				if (isRead(request)) {
					this.reads.add(request.text());
					shard = behind;
				}
				shard.getOutputStream().write(request.raw());
				client.getOutputStream().write(new RespReader(shard.getInputStream()).read().raw());
			}
		}
	}

	private boolean isRead(RespMessage request) {
		return String.valueOf(this.replica.cli("COMMAND", "INFO", request.text().split(" ")[0])).contains("readonly");
	}

	private static String firstTag(RespMessage request) {
		List<?> words = (List<?>) Objects.requireNonNull(request.value());
		int key = request.text().startsWith("EVAL") ? 3 : 1;
		return (key < words.size()) ? String.valueOf(words.get(key)).replaceAll(".*\\{|}.*", "") : "";
	}

	@Override
	public void close() throws IOException {
		this.even.close();
		this.odd.close();
		this.replica.close();
		this.listener.close();
	}

}

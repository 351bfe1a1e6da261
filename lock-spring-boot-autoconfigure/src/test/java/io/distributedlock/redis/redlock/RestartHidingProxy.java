package io.distributedlock.redis.redlock;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;

import io.distributedlock.testsupport.RedisEndpoint;

/**
 * Proxy that keeps the connections of its clients open when its server is replaced.
 */
final class RestartHidingProxy implements RedisEndpoint, AutoCloseable {

	private static final Pattern UPTIME = Pattern.compile("(?<=uptime_in_seconds:)\\d+\r\nuptime_in_days:0");

	private final ServerSocket listener;

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private final List<Socket> sockets = new CopyOnWriteArrayList<>();

	private volatile int target;

	private volatile Duration uptime;

	RestartHidingProxy(RedisEndpoint server) throws IOException {
		this.listener = new ServerSocket(0, 50, InetAddress.getByName(host()));
		this.target = server.port();
		this.threads.submit(() -> {
			while (true) {
				Socket client = this.listener.accept();
				this.sockets.add(client);
				this.threads.submit(() -> forward(client));
			}
		});
	}

	void replaceServer(RedisEndpoint server) {
		this.target = server.port();
	}

	/**
	 * Let the server seem to have been up for a day, so that a new node votes at once.
	 * @return this proxy
	 */
	RestartHidingProxy withLongUptime() {
		return withUptime(Duration.ofDays(1));
	}

	/**
	 * Let the server seem to have been up for a given time.
	 * @return this proxy
	 */
	RestartHidingProxy withUptime(Duration uptime) {
		this.uptime = uptime;
		return this;
	}

	private Void forward(Socket client) throws Exception {
		client.setTcpNoDelay(true);
		Link link = connect(client);
		byte[] buffer = new byte[65_536];
		for (int length = 0; length >= 0; length = client.getInputStream().read(buffer)) {
			if (link.server().getPort() != this.target) {
				// The last replies of the old server must come first, as the client
				// matches replies by their order
				link.server().shutdownOutput();
				link.replies().get();
				link = connect(client);
			}
			link.server().getOutputStream().write(buffer, 0, length);
		}
		return null;
	}

	private Link connect(Socket client) throws IOException {
		Socket server = new Socket(host(), this.target);
		server.setTcpNoDelay(true);
		this.sockets.add(server);
		return new Link(server, this.threads.submit(() -> passReplies(server, client)));
	}

	private Void passReplies(Socket server, Socket client) throws IOException {
		byte[] buffer = new byte[65_536];
		for (int length = 0; length >= 0; length = server.getInputStream().read(buffer)) {
			String replies = new String(buffer, 0, length, StandardCharsets.ISO_8859_1);
			if (this.uptime != null) {
				String seconds = Long.toString(this.uptime.toSeconds());
				// The digits take the place of the next line, so that the reply keeps its
				// length
				replies = UPTIME.matcher(replies)
					.replaceAll((real) -> "0".repeat(real.group().length() - seconds.length()) + seconds);
			}
			client.getOutputStream().write(replies.getBytes(StandardCharsets.ISO_8859_1));
		}
		return null;
	}

	@Override
	public String host() {
		return "127.0.0.1";
	}

	@Override
	public int port() {
		return this.listener.getLocalPort();
	}

	@Override
	public void close() throws IOException {
		this.listener.close();
		for (Socket socket : this.sockets) {
			socket.close();
		}
		this.threads.shutdown();
	}

	private record Link(Socket server, Future<?> replies) {
	}

}

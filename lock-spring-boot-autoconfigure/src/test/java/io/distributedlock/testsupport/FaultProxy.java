package io.distributedlock.testsupport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

import io.distributedlock.testsupport.FaultPlan.Mode;
import io.distributedlock.testsupport.FaultRule.Action;

/**
 * A TCP proxy in front of a Redis server which causes network faults on demand.
 * <p>
 * One mode at a time applies to all traffic. Rules apply to the requests that match their
 * predicate, and the first matching rule decides. A predicate sees a request as it would
 * be typed, for example {@code SET key value NX PX 1000}. When data is lost, the rest of
 * its stream in that direction is lost, too, as TCP delivers nothing after a gap.
 * Otherwise a client would take later replies for those of earlier requests.
 * {@link #pass()} ends all faults and resets the connections that lost something.
 */
public final class FaultProxy implements RedisEndpoint, AutoCloseable {

	private static final int MAX_CONNECTIONS = 256;

	private static final int CONNECT_TIMEOUT_MILLIS = 2000;

	private static final int BACKLOG = 50;

	private static final long JOIN_MILLIS = 2000;

	private static final int UNANSWERED_MILLIS = 100;

	private final RedisEndpoint target;

	private final int port = FreePorts.next();

	private final FaultPlan plan = new FaultPlan();

	private final Set<ProxyConnection> connections = ConcurrentHashMap.newKeySet();

	private final AtomicInteger accepted = new AtomicInteger();

	/**
	 * The sockets that keep the backlog of a vanished host full.
	 */
	private final Set<Socket> backlog = ConcurrentHashMap.newKeySet();

	private volatile boolean vanished;

	private ServerSocket listener;

	private Thread acceptor;

	/**
	 * Listen on a free port and pass everything on.
	 * @param target the server
	 */
	public FaultProxy(RedisEndpoint target) {
		this.target = target;
		this.listener = listen();
	}

	@Override
	public String host() {
		return LOOPBACK;
	}

	@Override
	public int port() {
		return this.port;
	}

	/**
	 * Return the number of open connections.
	 * @return the number of connections
	 */
	public int connections() {
		return this.connections.size();
	}

	/**
	 * Return the number of connections since the start, closed ones included.
	 * @return the number of connections
	 */
	public int acceptedConnections() {
		return this.accepted.get();
	}

	/**
	 * End all faults and rules: listen again, deliver what is delayed or frozen, and
	 * reset the connections that have lost something.
	 */
	public synchronized void pass() {
		if (this.vanished) {
			refuse();
			reset();
			this.vanished = false;
		}
		this.connections.stream().filter(ProxyConnection::isDamaged).forEach(ProxyConnection::reset);
		this.plan.clear();
		if (this.listener.isClosed()) {
			this.listener = listen();
		}
	}

	/**
	 * Put the server at a distance: each request and each reply travels for half of the
	 * time, and any number of them travel at once. This is not a fault, so it combines
	 * with all faults and outlasts {@link #pass()}.
	 * @param roundTrip the round-trip time, or zero for none
	 * @return this proxy
	 */
	public FaultProxy roundTrip(Duration roundTrip) {
		this.plan.setRoundTrip(roundTrip);
		return this;
	}

	/**
	 * Behave like a host that has lost power: open connections stay open and carry
	 * nothing, even if the server is killed, and attempts to connect time out.
	 * {@link #pass()} resets the old connections and delivers none of their data.
	 */
	public synchronized void vanish() {
		freeze();
		this.vanished = true;
		try {
			// The acceptor ends with its next connection, which must not leave a gap
			addToBacklog();
			this.acceptor.join(JOIN_MILLIS);
			// The kernel ignores attempts to connect while the backlog is full
			while (this.backlog.size() < MAX_CONNECTIONS) {
				addToBacklog();
			}
			throw new IllegalStateException("The operating system does not limit the backlog");
		}
		catch (IOException ex) {
			// The backlog is full
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	/**
	 * Deliver all replies later, in order.
	 * @param delay how much later
	 */
	public void delayReplies(Duration delay) {
		this.plan.set(Mode.DELAY_REPLIES, delay);
	}

	/**
	 * Let requests reach the server and discard what it sends.
	 */
	public void dropReplies() {
		this.plan.set(Mode.DROP_REPLIES, Duration.ZERO);
	}

	/**
	 * Discard requests.
	 */
	public void dropRequests() {
		this.plan.set(Mode.DROP_REQUESTS, Duration.ZERO);
	}

	/**
	 * Hold back all data in both directions and keep the connections open, as a partition
	 * does. New connections are accepted. When the fault ends, all data is delivered,
	 * even requests whose clients have given up.
	 */
	public void freeze() {
		this.plan.set(Mode.FREEZE, Duration.ZERO);
	}

	/**
	 * Close all connections with RST. New ones are accepted.
	 */
	public void reset() {
		this.connections.forEach(ProxyConnection::reset);
	}

	/**
	 * Close with RST the connections that have sent a matching request, once.
	 * @param request matches the request, for example one that starts with
	 * {@code SUBSCRIBE}
	 */
	public void reset(Predicate<String> request) {
		this.connections.stream().filter((connection) -> connection.hasSent(request)).forEach(ProxyConnection::reset);
	}

	/**
	 * Discard what the server sends from now on over the open connections that have sent
	 * a matching request, published messages included.
	 * @param request matches the request, for example one that starts with
	 * {@code SUBSCRIBE}
	 */
	public void silence(Predicate<String> request) {
		this.connections.stream().filter((connection) -> connection.hasSent(request)).forEach(ProxyConnection::silence);
	}

	/**
	 * Stop listening until {@link #pass()}: new connections are refused, open ones go on.
	 */
	public synchronized void refuse() {
		try {
			this.listener.close();
			// The socket listens on for as long as a thread waits for connections
			this.acceptor.join(JOIN_MILLIS);
			this.backlog.forEach(ProxyConnection::close);
			this.backlog.clear();
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	/**
	 * Discard matching requests, and all later requests on their connections.
	 * @param request matches the requests
	 */
	public void dropRequestWhen(Predicate<String> request) {
		this.plan.add(new FaultRule(Action.DROP_REQUEST, request));
	}

	/**
	 * Let matching requests reach the server and discard their replies, and the replies
	 * that follow on their connections.
	 * @param request matches the requests
	 */
	public void dropReplyWhen(Predicate<String> request) {
		this.plan.add(new FaultRule(Action.DROP_REPLY, request));
	}

	/**
	 * Delay the replies to matching requests, and with them the later replies on their
	 * connections.
	 * @param request matches the requests
	 * @param delay how much later
	 */
	public void delayReplyWhen(Predicate<String> request, Duration delay) {
		this.plan.add(new FaultRule(Action.DELAY_REPLY, request, delay));
	}

	/**
	 * Close the connection with RST instead of passing on a matching request.
	 * @param request matches the requests
	 */
	public void cutWhen(Predicate<String> request) {
		this.plan.add(new FaultRule(Action.CUT_BEFORE_REQUEST, request));
	}

	/**
	 * Close the connection with RST when the server has replied to a matching request,
	 * instead of passing on the reply.
	 * @param request matches the requests
	 */
	public void cutReplyWhen(Predicate<String> request) {
		this.plan.add(new FaultRule(Action.CUT_BEFORE_REPLY, request));
	}

	/**
	 * Let matching requests reach the server and reply with an error, as a proxy does
	 * that has lost its server.
	 * @param request matches the requests
	 * @param error the text of the error
	 */
	public void failReplyWhen(Predicate<String> request, String error) {
		this.plan.add(new FaultRule(Action.REPLACE_REPLY, request, Duration.ZERO, error));
	}

	/**
	 * Restrict a predicate to the n-th request that it matches, counting from one.
	 * @param n which match
	 * @param request matches the requests
	 * @return a predicate which is true once
	 */
	public static Predicate<String> nth(int n, Predicate<String> request) {
		AtomicInteger matches = new AtomicInteger();
		return (text) -> request.test(text) && matches.incrementAndGet() == n;
	}

	@Override
	public void close() {
		refuse();
		List<ProxyConnection> open = List.copyOf(this.connections);
		reset();
		try {
			for (ProxyConnection connection : open) {
				connection.join(JOIN_MILLIS);
			}
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	private void addToBacklog() throws IOException {
		Socket socket = new Socket();
		this.backlog.add(socket);
		socket.connect(new InetSocketAddress(LOOPBACK, this.port), UNANSWERED_MILLIS);
	}

	private ServerSocket listen() {
		try {
			ServerSocket socket = new ServerSocket(this.port, BACKLOG, InetAddress.getByName(LOOPBACK));
			Thread thread = new Thread(() -> accept(socket), "fault-proxy-" + this.port + "-accept");
			thread.setDaemon(true);
			thread.start();
			this.acceptor = thread;
			return socket;
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	private void accept(ServerSocket socket) {
		while (!socket.isClosed()) {
			try {
				Socket client = socket.accept();
				if (this.vanished) {
					this.backlog.add(client);
					return;
				}
				connect(client);
			}
			catch (IOException ex) {
				// Stopped listening, or the server cannot be reached
			}
		}
	}

	private void connect(Socket client) throws IOException {
		Socket server = new Socket();
		try {
			if (this.connections.size() >= MAX_CONNECTIONS) {
				throw new IOException("Too many connections");
			}
			server.connect(new InetSocketAddress(this.target.host(), this.target.port()), CONNECT_TIMEOUT_MILLIS);
			server.setTcpNoDelay(true);
			client.setTcpNoDelay(true);
			String name = "fault-proxy-%d-%d".formatted(this.port, this.accepted.incrementAndGet());
			ProxyConnection connection = new ProxyConnection(name, this.plan, client, server, this.connections::remove);
			this.connections.add(connection);
			connection.start();
		}
		catch (IOException ex) {
			client.setSoLinger(true, 0);
			client.close();
			server.close();
			throw ex;
		}
	}

}

package io.distributedlock.testsupport;

import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;

import io.distributedlock.testsupport.FaultPlan.Mode;
import io.distributedlock.testsupport.FaultRule.Action;
import org.jspecify.annotations.Nullable;

/**
 * The connection of one client through a {@link FaultProxy}. Passes requests and replies
 * on, message by message, according to the {@link FaultPlan}. Replies are matched with
 * requests by their order.
 */
final class ProxyConnection {

	private static final int HISTORY = 1000;

	/**
	 * Commands whose replies are sent like published messages, and not in order.
	 */
	private static final Pattern SUBSCRIPTION = Pattern.compile("(?is)[PS]?(UN)?SUBSCRIBE( .*)?");

	private final FaultPlan plan;

	private final Socket client;

	private final Socket server;

	private final Consumer<ProxyConnection> onClose;

	private final Queue<Pending> pending = new ConcurrentLinkedQueue<>();

	private final BlockingQueue<Request> requests = new LinkedBlockingQueue<>();

	private final BlockingQueue<Reply> replies = new LinkedBlockingQueue<>();

	private final Deque<String> history = new ArrayDeque<>();

	private final List<Thread> threads;

	private volatile boolean requestsLost;

	private volatile boolean repliesLost;

	private volatile boolean closed;

	ProxyConnection(String name, FaultPlan plan, Socket client, Socket server, Consumer<ProxyConnection> onClose) {
		this.plan = plan;
		this.client = client;
		this.server = server;
		this.onClose = onClose;
		this.threads = List.of(thread(name + "-requests", this::readRequests),
				thread(name + "-sender", this::passRequests), thread(name + "-replies", this::readReplies),
				thread(name + "-writer", this::passReplies));
	}

	void start() {
		this.threads.forEach(Thread::start);
	}

	/**
	 * Return whether data was lost, so that the connection cannot heal.
	 */
	boolean isDamaged() {
		return this.requestsLost || this.repliesLost;
	}

	boolean hasSent(Predicate<String> request) {
		synchronized (this.history) {
			return this.history.stream().anyMatch(request);
		}
	}

	/**
	 * Discard what the server sends from now on.
	 */
	void silence() {
		this.repliesLost = true;
	}

	/**
	 * Close both sides at once, with RST.
	 */
	void reset() {
		resetOnClose(this.client);
		resetOnClose(this.server);
		close();
	}

	void close() {
		this.closed = true;
		close(this.client);
		close(this.server);
		this.replies.add(Reply.END);
		this.plan.signal();
		this.onClose.accept(this);
	}

	void join(long millis) throws InterruptedException {
		for (Thread thread : this.threads) {
			thread.join(millis);
		}
	}

	private Thread thread(String name, Transfer transfer) {
		Thread thread = new Thread(() -> run(transfer), name);
		thread.setDaemon(true);
		return thread;
	}

	private void run(Transfer transfer) {
		try {
			transfer.run();
		}
		catch (IOException ex) {
			// The other side has closed the connection
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	private void readRequests() throws IOException {
		try {
			RespReader reader = new RespReader(this.client.getInputStream());
			while (true) {
				RespMessage request = reader.read();
				this.requests.add(new Request(request.raw(), request.text(), System.nanoTime()));
			}
		}
		finally {
			this.requests.add(Request.END);
		}
	}

	private void passRequests() throws IOException, InterruptedException {
		OutputStream out = this.server.getOutputStream();
		try {
			for (Request request = this.requests.take(); request != Request.END; request = this.requests.take()) {
				this.plan.awaitTravel(request.arrival());
				String text = request.text();
				remember(text);
				FaultRule rule = this.plan.match(text);
				this.plan.awaitThaw(this::isClosed);
				if (is(rule, Action.CUT_BEFORE_REQUEST)) {
					reset();
					return;
				}
				this.requestsLost |= is(rule, Action.DROP_REQUEST) || this.plan.is(Mode.DROP_REQUESTS);
				if (!this.requestsLost) {
					if (!SUBSCRIPTION.matcher(text).matches()) {
						this.pending.add(new Pending(rule));
					}
					out.write(request.raw());
				}
			}
		}
		finally {
			this.plan.awaitThaw(this::isClosed);
			close();
		}
	}

	private void readReplies() throws IOException {
		RespReader reader = new RespReader(this.server.getInputStream());
		try {
			while (true) {
				RespMessage reply = reader.read();
				Pending request = reply.isPush() ? null : this.pending.poll();
				this.replies.add(new Reply(reply.raw(), (request != null) ? request.rule() : null, System.nanoTime()));
			}
		}
		finally {
			this.replies.add(Reply.END);
		}
	}

	private void passReplies() throws IOException, InterruptedException {
		OutputStream out = this.client.getOutputStream();
		try {
			for (Reply reply = this.replies.take(); reply != Reply.END; reply = this.replies.take()) {
				this.plan.awaitTravel(reply.arrival());
				this.plan.awaitDue(reply.arrival(), reply.rule(), this::isClosed);
				if (is(reply.rule(), Action.CUT_BEFORE_REPLY)) {
					reset();
					return;
				}
				this.repliesLost |= is(reply.rule(), Action.DROP_REPLY) || this.plan.is(Mode.DROP_REPLIES);
				if (!this.repliesLost) {
					FaultRule rule = reply.rule();
					out.write((rule != null && rule.action() == Action.REPLACE_REPLY)
							? ("-" + rule.error() + "\r\n").getBytes(StandardCharsets.UTF_8) : reply.raw());
				}
			}
		}
		finally {
			this.plan.awaitThaw(this::isClosed);
			close();
		}
	}

	private void remember(String request) {
		synchronized (this.history) {
			if (this.history.size() == HISTORY) {
				this.history.removeFirst();
			}
			this.history.addLast(request);
		}
	}

	private boolean isClosed() {
		return this.closed;
	}

	private static boolean is(@Nullable FaultRule rule, Action action) {
		return rule != null && rule.action() == action;
	}

	private static void resetOnClose(Socket socket) {
		try {
			socket.setSoLinger(true, 0);
		}
		catch (IOException ex) {
			// Closed already
		}
	}

	static void close(Socket socket) {
		try {
			socket.close();
		}
		catch (IOException ex) {
			// Nothing more to do
		}
	}

	/**
	 * One direction of the traffic.
	 */
	@FunctionalInterface
	private interface Transfer {

		void run() throws IOException, InterruptedException;

	}

	/**
	 * A request to be passed on.
	 *
	 * @param raw the bytes
	 * @param text the request as it would be typed
	 * @param arrival when it came
	 */
	private record Request(byte[] raw, String text, long arrival) {

		static final Request END = new Request(new byte[0], "", 0);

	}

	/**
	 * A request whose reply has not come yet.
	 *
	 * @param rule the rule for the request
	 */
	private record Pending(@Nullable FaultRule rule) {

	}

	/**
	 * A reply to be passed on.
	 *
	 * @param raw the bytes
	 * @param rule the rule for the request
	 * @param arrival when it came
	 */
	private record Reply(byte[] raw, @Nullable FaultRule rule, long arrival) {

		static final Reply END = new Reply(new byte[0], null, 0);

	}

}

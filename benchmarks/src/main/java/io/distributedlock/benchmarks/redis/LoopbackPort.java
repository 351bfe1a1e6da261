package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/**
 * A free port of the loopback interface, which serves each client on a thread of its own.
 */
final class LoopbackPort implements AutoCloseable {

	private static final Log logger = LogFactory.getLog(LoopbackPort.class);

	private final ServerSocket listener = new ServerSocket(0, 1024, InetAddress.getLoopbackAddress());

	private final ExecutorService threads = Executors.newCachedThreadPool();

	LoopbackPort(Service service) throws IOException {
		start(() -> {
			while (!this.listener.isClosed()) {
				Socket client = this.listener.accept();
				start(() -> service.serve(client));
			}
		});
	}

	int number() {
		return this.listener.getLocalPort();
	}

	/**
	 * Run a transfer on another thread. A broken connection is its normal end.
	 */
	void start(Transfer transfer) {
		this.threads.execute(() -> {
			try {
				transfer.run();
			}
			catch (IOException | InterruptedException ex) {
				logger.trace("A connection has ended", ex);
			}
		});
	}

	@Override
	public void close() throws IOException {
		this.listener.close();
		this.threads.shutdownNow();
	}

	interface Service {

		void serve(Socket client) throws IOException, InterruptedException;

	}

	interface Transfer {

		void run() throws IOException, InterruptedException;

	}

}

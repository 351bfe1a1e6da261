package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.DaemonThreads;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.PrintableLog;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.api.StatefulConnection;

/**
 * Closes connections and clients, without ever waiting for good.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Connections {

	private static final PrintableLog logger = PrintableLog.of(Connections.class);

	private static final Duration PATIENCE = Duration.ofSeconds(1);

	private static final Duration STOP_LIMIT = Duration.ofSeconds(3);

	private Connections() {
	}

	/**
	 * Begin to close a connection. This method neither waits nor fails: the threads of
	 * the client may have been stopped, or include this one.
	 * @param connection the connection
	 */
	public static void close(StatefulConnection<?, ?> connection) {
		beginToClose(connection);
	}

	/**
	 * Close a connection, and wait for that for a moment. Otherwise its client, if it is
	 * closed next, would close the connection once more and log a warning.
	 * @param connection the connection. Its threads must not include this one
	 */
	public static void closeFully(StatefulConnection<?, ?> connection) {
		await(beginToClose(connection));
	}

	/**
	 * Shut a client down, and wait for that for a moment. This method does not fail.
	 * @param client the client
	 */
	public static void shutDown(AbstractRedisClient client) {
		await(Futures.attempt(() -> client.shutdownAsync(0, PATIENCE.toNanos(), TimeUnit.NANOSECONDS)));
	}

	private static void await(CompletionStage<Void> closed) {
		try {
			FutureWaits.get(closed.toCompletableFuture(), PATIENCE.toNanos());
		}
		catch (ExecutionException | TimeoutException ex) {
			logger.debug("A connection was not closed in time", ex);
		}
		catch (InterruptedException _) {
			Thread.currentThread().interrupt();
		}
	}

	/**
	 * Close all clients of a store within one time limit. Lettuce and Spring Data wait
	 * for the threads of a client without a limit, and partly ignore interrupts. Those
	 * threads may be blocked or have ended, so a thread of its own does the waiting.
	 * @param closing closes the clients. It is interrupted when the time is over, and
	 * must then go on to close the remaining ones
	 * @param quietPeriod how long the application wants the threads to stay idle before
	 * they end, which extends the limit
	 */
	public static void closeAll(Runnable closing, Duration quietPeriod) {
		Duration limit = STOP_LIMIT.plus(quietPeriod);
		FutureTask<Boolean> task = new FutureTask<>(closing, true);
		Thread thread = DaemonThreads.ofLibrary("distributed-lock-close").newThread(task);
		thread.start();
		try {
			FutureWaits.get(task, limit.toNanos());
		}
		catch (ExecutionException | TimeoutException ex) {
			thread.interrupt();
			logger.warn(("The connections for locks were not closed properly: %s. The shutdown goes on. "
					+ "Do not block the threads of Lettuce, and let Spring end the ClientResources as a bean.")
				.formatted((ex instanceof TimeoutException) ? "Lettuce took more than " + limit.toMillis() + " ms"
						: Futures.clause(Futures.unwrapAll(ex))));
		}
		catch (InterruptedException _) {
			thread.interrupt();
			Thread.currentThread().interrupt();
		}
	}

	/**
	 * Return whether a connection was closed for good. Lettuce's {@code isOpen()} cannot
	 * tell, because it is also false while a connection is interrupted.
	 */
	static boolean isClosed(StatefulConnection<?, ?> connection) {
		return connection instanceof RedisChannelHandler<?, ?> handler && handler.isClosed();
	}

	private static CompletionStage<Void> beginToClose(StatefulConnection<?, ?> connection) {
		if (isClosed(connection)) {
			// Lettuce would log a warning
			return CompletableFuture.completedStage(null);
		}
		try {
			return connection.closeAsync().exceptionally((failure) -> {
				logger.debug("A connection was not closed properly", failure);
				return null;
			});
		}
		catch (RuntimeException ex) {
			logger.debug("A connection was closed only in part", ex);
			// Lettuce throws if it is connecting to a node of a Cluster at that moment.
			// At shutdown, its client closes the remaining nodes, but would wait forever
			// for the future of this connection. So complete that future, which a second
			// call returns.
			CompletableFuture<Void> unfinished = connection.closeAsync();
			unfinished.complete(null);
			return unfinished;
		}
	}

}

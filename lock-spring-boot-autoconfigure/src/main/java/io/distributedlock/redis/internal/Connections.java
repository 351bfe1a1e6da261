package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

import io.distributedlock.InternalApi;
import io.lettuce.core.api.StatefulConnection;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/**
 * Closes connections.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Connections {

	private static final Log logger = LogFactory.getLog(Connections.class);

	private static final Duration PATIENCE = Duration.ofSeconds(1);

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
		try {
			beginToClose(connection).toCompletableFuture().get(PATIENCE.toNanos(), TimeUnit.NANOSECONDS);
		}
		catch (ExecutionException | TimeoutException ex) {
			logger.debug("A connection was not closed in time", ex);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	private static CompletionStage<Void> beginToClose(StatefulConnection<?, ?> connection) {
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

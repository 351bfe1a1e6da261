package io.distributedlock.chaos;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Records the actions of a client. Each line is written at once, so that no line is
 * missing if the client is killed. {@link History} reads it.
 */
final class HistoryWriter {

	static final String HOLD = "hold";

	static final String USE = "use";

	static final String EVENT = "event";

	static final String WAIT = "wait";

	static final String STALL = "stall";

	static final String LOSS = "loss";

	static final String ERROR = "error";

	private final OutputStream out;

	HistoryWriter(Path file) throws IOException {
		this.out = Files.newOutputStream(file);
	}

	/**
	 * Record a hold, or its continuation.
	 * @param kind {@link #HOLD}, or {@link #USE} for the use of a lock token
	 * @param keys the keys that the holder has, separated by commas
	 */
	void hold(String kind, long id, String keys, long token, long asked, long from, long to, int permits) {
		write("%s %d %s %d %d %d %d %d".formatted(kind, id, keys, token, asked, from, to, permits));
	}

	void event(Event.Kind kind, String subject, long from, long to) {
		write("%s %s %s %d %d".formatted(EVENT, kind, subject, from, to));
	}

	void wait(String what, long from, long to, Duration bound) {
		write("%s %s %d %d %d".formatted(WAIT, what, from, to, bound.toNanos()));
	}

	void stall(long from, long to) {
		write("%s %d %d".formatted(STALL, from, to));
	}

	void loss(long id, boolean signalled, long delay) {
		write("%s %d %s %d".formatted(LOSS, id, signalled, delay));
	}

	void error(Throwable error) {
		write("%s %s".formatted(ERROR, error.toString().replace('\n', ' ')));
	}

	private void write(String line) {
		byte[] bytes = (line + "\n").getBytes(StandardCharsets.UTF_8);
		try {
			synchronized (this.out) {
				this.out.write(bytes);
			}
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}

package io.distributedlock.simulation;

import java.util.ArrayList;
import java.util.List;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import org.slf4j.LoggerFactory;

/**
 * Collects the errors that the library logs on the test's thread, because the engine logs
 * some exceptions instead of throwing them. It also silences the warnings, which faults
 * cause by the thousand.
 */
final class LoggedErrors extends AppenderBase<ILoggingEvent> implements AutoCloseable {

	private final Logger library = (Logger) LoggerFactory.getLogger("io.distributedlock");

	private final Level usualLevel = this.library.getLevel();

	private final Thread thread = Thread.currentThread();

	private final List<String> messages = new ArrayList<>();

	LoggedErrors() {
		start();
		this.library.addAppender(this);
		this.library.setLevel(Level.ERROR);
	}

	@Override
	protected void append(ILoggingEvent event) {
		if (Thread.currentThread().equals(this.thread) && event.getLevel().isGreaterOrEqual(Level.ERROR)) {
			this.messages.add(event.getFormattedMessage());
		}
	}

	List<String> messages() {
		return this.messages;
	}

	@Override
	public void close() {
		this.library.setLevel(this.usualLevel);
		this.library.detachAppender(this);
	}

}

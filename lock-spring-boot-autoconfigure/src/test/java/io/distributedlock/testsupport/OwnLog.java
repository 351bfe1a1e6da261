package io.distributedlock.testsupport;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.slf4j.LoggerFactory;

/**
 * Records what the current thread logs from now on, and what the threads log that start
 * later. Use it to assert that nothing is logged: the output of the process also has the
 * late messages of earlier tests. Close it, or register it as an extension.
 */
public final class OwnLog extends AppenderBase<ILoggingEvent> implements AfterEachCallback, AutoCloseable {

	private final Logger root = (Logger) LoggerFactory.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);

	private final Set<Thread> others = new HashSet<>(Thread.getAllStackTraces().keySet());

	private final List<ILoggingEvent> events = new CopyOnWriteArrayList<>();

	public OwnLog() {
		this.others.remove(Thread.currentThread());
		start();
		this.root.addAppender(this);
	}

	@Override
	protected void append(ILoggingEvent event) {
		if (!this.others.contains(Thread.currentThread())) {
			event.prepareForDeferredProcessing();
			this.events.add(event);
		}
	}

	/**
	 * Return the messages of all levels.
	 */
	public List<String> messages() {
		return from(Level.TRACE);
	}

	/**
	 * Return the warnings and errors.
	 */
	public List<String> warnings() {
		return from(Level.WARN);
	}

	private List<String> from(Level level) {
		if (!this.root.isAttached(this)) {
			throw new IllegalStateException("The log is incomplete: it is closed, or an application has reset logging");
		}
		return this.events.stream()
			.filter((event) -> event.getLevel().isGreaterOrEqual(level))
			.map(ILoggingEvent::getFormattedMessage)
			.toList();
	}

	@Override
	public void afterEach(ExtensionContext context) {
		close();
	}

	@Override
	public void close() {
		this.root.detachAppender(this);
	}

}

package io.distributedlock.internal;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import org.apache.commons.logging.Log;
import org.jspecify.annotations.Nullable;

/**
 * Logs warnings that may repeat, without flooding the log: the first one at once, then
 * once a minute one of the others, with their number. At debug level, the log has each of
 * them. Advice that stays true is logged only once: see {@link #isFirst}.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Warnings {

	private static final Duration INTERVAL = Duration.ofMinutes(1);

	private static final int DEFAULT_MAX_TOPICS = 200;

	private static final String FRAME = System.lineSeparator() + "\tat ";

	private final LockTimer timer;

	private final int maxTopics;

	private final Map<String, Repetitions> topics = new LinkedHashMap<>();

	private final Set<Object> loggedOnce = ConcurrentHashMap.newKeySet();

	public Warnings() {
		this(DEFAULT_MAX_TOPICS);
	}

	/**
	 * Create warnings with a limit of their own.
	 * @param maxTopics the number of topics. Further ones share their repeated warnings,
	 * and are never {@link #isFirst first}
	 */
	public Warnings(int maxTopics) {
		this(LockTimer.SHARED, maxTopics);
	}

	/**
	 * Create warnings whose summaries end when a timer stops.
	 * @param timer the timer
	 */
	public Warnings(LockTimer timer) {
		this(timer, DEFAULT_MAX_TOPICS);
	}

	private Warnings(LockTimer timer, int maxTopics) {
		this.timer = timer;
		this.maxTopics = maxTopics;
	}

	/**
	 * Claim the only warning of a topic. The caller logs it, so a repetition builds no
	 * message.
	 * @param topic a value that is equal for each repetition
	 * @return whether the caller should log the warning
	 */
	public boolean isFirst(Object topic) {
		return !this.loggedOnce.contains(topic) && this.loggedOnce.size() < this.maxTopics
				&& this.loggedOnce.add(topic);
	}

	/**
	 * Warn of a failure.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 * @param cause the failure, whose reason is added to the message
	 */
	public void warn(Log logger, String message, String topic, Throwable cause) {
		warn(logger, message + ": " + Futures.reason(cause), topic);
	}

	/**
	 * Log a warning.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 */
	public void warn(Log logger, String message, String topic) {
		warnWithTrace(logger, message, topic, null);
	}

	/**
	 * Warn of a thread that seems to hang, and show its stack below the message. Taking a
	 * stack can pause the JVM, so the repetitions of a topic take only one, for their
	 * summary. Do not call this on a thread of the store.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 * @param thread the thread, or null if there is none to show
	 */
	public void warn(Log logger, String message, String topic, @Nullable Thread thread) {
		StringBuilder text = new StringBuilder(message);
		if (thread != null && !summaryHasStack(topic)) {
			Stream.of(thread.getStackTrace()).forEach((frame) -> text.append(FRAME).append(frame));
		}
		warn(logger, text.toString(), topic);
	}

	private synchronized boolean summaryHasStack(String topic) {
		Repetitions known = this.topics.get(sharedTopic(topic));
		return known != null && known.shown.contains(FRAME);
	}

	/**
	 * Warn of a failure that is a bug, with its stack trace.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 * @param mistake the failure
	 */
	public void warnWithTrace(Log logger, String message, String topic, @Nullable Throwable mistake) {
		if (isRepeated(logger, topic, message)) {
			logger.debug(message, mistake);
		}
		else {
			logger.warn(message, mistake);
		}
	}

	private String sharedTopic(String topic) {
		return (this.topics.containsKey(topic) || this.topics.size() < this.maxTopics) ? topic : "";
	}

	private synchronized boolean isRepeated(Log logger, String topic, String message) {
		String shared = sharedTopic(topic);
		Repetitions known = this.topics.get(shared);
		if (known != null) {
			known.count++;
			known.shown = known.shown.contains(FRAME) ? known.shown : message;
			return true;
		}
		if (this.topics.isEmpty()) {
			this.timer.schedule(this::summarize, INTERVAL.toNanos());
		}
		this.topics.put(shared, new Repetitions(logger));
		return false;
	}

	/**
	 * Log the warnings that were repeated since the last summary. Other topics are
	 * forgotten.
	 */
	public void summarize() {
		for (Repetitions repeated : takeRepeated()) {
			String others = (repeated.count > 1) ? "and %d more like this ".formatted(repeated.count - 1) : "";
			int stack = repeated.shown.indexOf(FRAME);
			repeated.logger.warn(new StringBuilder(repeated.shown)
				.insert((stack >= 0) ? stack : repeated.shown.length(), " (" + others + "within the last minute)")
				.toString());
		}
	}

	private synchronized List<Repetitions> takeRepeated() {
		this.topics.values().removeIf((topic) -> topic.count == 0);
		List<Repetitions> repeated = new ArrayList<>(this.topics.values());
		this.topics.replaceAll((topic, repetitions) -> new Repetitions(repetitions.logger));
		if (!this.topics.isEmpty()) {
			this.timer.schedule(this::summarize, INTERVAL.toNanos());
		}
		return repeated;
	}

	/**
	 * The repetitions since the last warning. Guarded by the {@link Warnings}.
	 */
	private static final class Repetitions {

		private final Log logger;

		private int count;

		/**
		 * The message for the summary: the one with a stack, or else the latest.
		 */
		private String shown = "";

		private Repetitions(Log logger) {
			this.logger = logger;
		}

	}

}

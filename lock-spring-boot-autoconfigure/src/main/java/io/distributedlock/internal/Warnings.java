package io.distributedlock.internal;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

import io.distributedlock.InternalApi;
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

	private static final int MAX_HANGS = 1000;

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
	public void warn(PrintableLog logger, String message, String topic, Throwable cause) {
		warn(logger, message + ": " + Futures.reason(cause), topic);
	}

	/**
	 * Log a warning.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 */
	public void warn(PrintableLog logger, String message, String topic) {
		warnWithTrace(logger, message, topic, null);
	}

	/**
	 * Warn of work that seems to hang, and show the stack of its thread below the
	 * message. Taking a stack can pause the JVM, so the repetitions of a topic take only
	 * one: their summary shows the first work that has not ended by then. Do not call
	 * this on a thread of the store.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 * @param thread returns the thread, or null if the work has none or has ended
	 */
	public void warnOfHang(PrintableLog logger, String message, String topic, Supplier<@Nullable Thread> thread) {
		if (isRepeated(logger, topic, message, thread)) {
			logger.debug(message);
		}
		else {
			logger.warnWithStack(message, thread.get());
		}
	}

	/**
	 * Warn of a failure that is a bug, with its stack trace.
	 * @param logger the logger
	 * @param message the message
	 * @param topic the topic, which is the same for each repetition
	 * @param mistake the failure
	 */
	public void warnWithTrace(PrintableLog logger, String message, String topic, @Nullable Throwable mistake) {
		if (isRepeated(logger, topic, message, null)) {
			logger.debug(message, mistake);
		}
		else {
			logger.warn(message, mistake);
		}
	}

	private synchronized boolean isRepeated(PrintableLog logger, String topic, String message,
			@Nullable Supplier<@Nullable Thread> thread) {
		String shared = (this.topics.containsKey(topic) || this.topics.size() < this.maxTopics) ? topic : "";
		Repetitions known = this.topics.get(shared);
		if (known != null) {
			known.count++;
			known.latest = message;
			if (thread != null && known.hangs.size() < MAX_HANGS) {
				known.hangs.add(new Hang(message, thread));
			}
			return true;
		}
		if (this.topics.isEmpty()) {
			this.timer.scheduleWithRetry(this::summarize, INTERVAL.toNanos());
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
			Hang shown = repeated.hangs.stream()
				.filter((hang) -> hang.thread().get() != null)
				.findFirst()
				.orElse(new Hang(repeated.latest, () -> null));
			repeated.logger.warnWithStack(shown.message() + " (" + others + "within the last minute)",
					shown.thread().get());
		}
	}

	private synchronized List<Repetitions> takeRepeated() {
		this.topics.values().removeIf((topic) -> topic.count == 0);
		List<Repetitions> repeated = new ArrayList<>(this.topics.values());
		this.topics.replaceAll((topic, repetitions) -> new Repetitions(repetitions.logger));
		if (!this.topics.isEmpty()) {
			this.timer.scheduleWithRetry(this::summarize, INTERVAL.toNanos());
		}
		return repeated;
	}

	private record Hang(String message, Supplier<@Nullable Thread> thread) {
	}

	/**
	 * The repetitions since the last warning. Guarded by the {@link Warnings}.
	 */
	private static final class Repetitions {

		private final PrintableLog logger;

		private final List<Hang> hangs = new ArrayList<>();

		private int count;

		private String latest = "";

		private Repetitions(PrintableLog logger) {
			this.logger = logger;
		}

	}

}

package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Predicate;

import io.distributedlock.internal.PrintableLog;
import io.distributedlock.watch.WaitWatcher;
import org.jspecify.annotations.Nullable;

/**
 * Calls the {@link WaitWatcher watchers} in the order in which they were added. A failure
 * of one must not escape, as the caller has a lease or a place in a queue by then.
 */
final class Watchers {

	private static final PrintableLog logger = PrintableLog.of(Watchers.class);

	private static final long MIN_PAUSE = Duration.ofMillis(1).toNanos();

	private final List<WaitWatcher> watchers = new CopyOnWriteArrayList<>();

	void add(WaitWatcher watcher) {
		this.watchers.add(watcher);
	}

	void arrives(Waiter waiter) {
		tell((watcher) -> watcher.arrives(waiter));
	}

	/**
	 * Let all watchers look at a waiter.
	 * @return the nanoseconds until one of them wants to look again
	 */
	long look(Waiter waiter) {
		long pause = WaitWatcher.NEVER;
		for (WaitWatcher watcher : this.watchers) {
			try {
				pause = Math.min(pause, watcher.look(waiter));
			}
			catch (RuntimeException ex) {
				failed(watcher, ex);
			}
		}
		return Math.max(pause, MIN_PAUSE);
	}

	/**
	 * Return the waiter that a watcher puts first, or null if none does.
	 */
	@Nullable Waiter goesFirst(Waiter first) {
		for (WaitWatcher watcher : this.watchers) {
			try {
				if (watcher.goesFirst(first) instanceof Waiter chosen) {
					return chosen;
				}
			}
			catch (RuntimeException ex) {
				failed(watcher, ex);
			}
		}
		return null;
	}

	boolean mustStepBack(Waiter granted) {
		return any((watcher) -> watcher.mustStepBack(granted, granted.lease()));
	}

	boolean needThread(String key, long tried) {
		return any((watcher) -> watcher.needsThread(key, tried));
	}

	private boolean any(Predicate<WaitWatcher> question) {
		for (WaitWatcher watcher : this.watchers) {
			try {
				if (question.test(watcher)) {
					return true;
				}
			}
			catch (RuntimeException ex) {
				failed(watcher, ex);
			}
		}
		return false;
	}

	void sweep() {
		tell(WaitWatcher::sweep);
	}

	void stop() {
		tell(WaitWatcher::stop);
	}

	private void tell(Consumer<WaitWatcher> message) {
		for (WaitWatcher watcher : this.watchers) {
			try {
				message.accept(watcher);
			}
			catch (RuntimeException ex) {
				failed(watcher, ex);
			}
		}
	}

	private static void failed(WaitWatcher watcher, RuntimeException failure) {
		logger.debug("%s has failed".formatted(watcher.getClass().getName()), failure);
	}

}

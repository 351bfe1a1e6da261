package io.distributedlock.deadlock;

import java.util.List;

import io.distributedlock.LockDeadlockException;
import org.jspecify.annotations.Nullable;

/**
 * A blocked thread of any instance, at one moment.
 *
 * @param instance the unique name of its instance
 * @param number identifies the wait within the instance, and rises with each wait
 * @param rank its place among the possible victims
 * @param thread the name of the thread
 * @param method the method that waits, or null
 * @param key the lock that it wants
 * @param permits how many holders keep it out
 * @param queued whether that number comes from a waiter ahead of it
 * @param millisLeft the rest of its wait time
 * @param holds those of its locks that blocked threads want
 */
record Wait(String instance, long number, Rank rank, String thread, @Nullable String method, String key, int permits,
		boolean queued, long millisLeft, List<Hold> holds) {

	String id() {
		return this.instance + "#" + this.number;
	}

	Wait withOnly(Hold hold) {
		return new Wait(this.instance, this.number, this.rank, this.thread, this.method, this.key, this.permits,
				this.queued, this.millisLeft, List.of(hold));
	}

	LockDeadlockException.Link asLinkAfter(Wait previous) {
		Hold hold = this.holds.stream().filter((each) -> each.key().equals(previous.key())).findFirst().orElseThrow();
		// Show the name of the instance only up to the colon, because the rest is the
		// secret part of its owner IDs
		String shown = this.instance.split(":", 2)[0];
		return new LockDeadlockException.Link(shown, this.thread, hold.key(), hold.method(), this.key, this.method,
				this.queued);
	}

	/**
	 * What decides which wait gives way. It never changes, so all instances agree.
	 *
	 * @param optional whether the caller continues without the lock if it is busy
	 * @param since when the wait began, in milliseconds since 1970. Clocks that differ
	 * can only change the choice of the victim
	 * @param waitTime its whole wait time in milliseconds
	 */
	record Rank(boolean optional, long since, long waitTime) {

		long end() {
			return this.since + this.waitTime;
		}

		/**
		 * Return whether this caller is at least as ready to do without its lock.
		 */
		boolean isAsImpatientAs(Rank other) {
			return this.optional == other.optional && this.waitTime <= other.waitTime;
		}

	}

	/**
	 * A lock of a blocked thread.
	 *
	 * @param key its key
	 * @param method the annotated method that took it, or null
	 * @param exclusive whether it keeps all others out
	 * @param millisLeft when it ends by itself; {@link Long#MAX_VALUE} for never
	 */
	record Hold(String key, @Nullable String method, boolean exclusive, long millisLeft) {
	}

}

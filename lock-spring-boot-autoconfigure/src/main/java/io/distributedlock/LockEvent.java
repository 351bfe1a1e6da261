package io.distributedlock;

import java.time.Duration;
import java.util.List;

import org.jspecify.annotations.Nullable;

/**
 * An event of a lock of this instance, or of the store of the locks. Published as an
 * application event, for example for
 *
 * <pre class="code">
 * &#64;EventListener
 * void on(LockEvent.Lost lost) { … }
 * </pre>
 *
 * Events are published after the fact, in order, and on a thread of their own. So a
 * listener that is slow or fails does not affect any lock. An event is published only if
 * it has a listener when the application has started.
 *
 * @since 0.1.0
 */
public sealed interface LockEvent {

	private static String describe(String event, String key, String name, @Nullable Long fencingToken) {
		return "%s lock '%s' (name '%s'%s)".formatted(event, LockException.printable(key),
				LockException.printable(name), (fencingToken != null) ? ", fencing token " + fencingToken : "");
	}

	/**
	 * A lock was acquired.
	 *
	 * @param key the key of the lock
	 * @param name the name of the lock
	 * @param fencingToken the fencing token
	 * @param waited how long it took
	 */
	record Acquired(String key, String name, long fencingToken, Duration waited) implements LockEvent {

		@Override
		public String toString() {
			return describe("Acquired", this.key, this.name, this.fencingToken) + " after " + this.waited;
		}

	}

	/**
	 * A caller waits or gives up, because another caller holds the lock.
	 *
	 * @param key the key of the lock
	 * @param name the name of the lock
	 */
	record Contended(String key, String name) implements LockEvent {

		@Override
		public String toString() {
			return describe("Contended", this.key, this.name, null);
		}

	}

	/**
	 * A lock was released by its holder.
	 *
	 * @param key the key of the lock
	 * @param name the name of the lock
	 * @param fencingToken the fencing token
	 * @param held how long it was held
	 * @param outcome {@link ReleaseOutcome#RELEASED}, {@link ReleaseOutcome#KEPT} if the
	 * store keeps it for a while, or {@link ReleaseOutcome#UNCONFIRMED} if the store has
	 * not confirmed it yet
	 */
	record Released(String key, String name, long fencingToken, Duration held,
			ReleaseOutcome outcome) implements LockEvent {

		@Override
		public String toString() {
			return "%s after %s: %s".formatted(describe("Released", this.key, this.name, this.fencingToken), this.held,
					this.outcome);
		}

	}

	/**
	 * A lock was lost. Other callers may hold it while the body still runs.
	 *
	 * @param key the key of the lock
	 * @param name the name of the lock
	 * @param fencingToken the fencing token
	 * @param held how long it was held
	 * @param reason why it was lost
	 */
	record Lost(String key, String name, long fencingToken, Duration held, String reason) implements LockEvent {

		@Override
		public String toString() {
			return "%s after %s: %s".formatted(describe("Lost", this.key, this.name, this.fencingToken), this.held,
					this.reason);
		}

	}

	/**
	 * A caller of this instance has given way to end a deadlock.
	 *
	 * @param key the key of the lock that it waited for
	 * @param name the name of that lock
	 * @param cycle the callers that waited for each other, beginning with this one
	 * @since 0.1.0
	 */
	record Deadlock(String key, String name, List<LockDeadlockException.Link> cycle) implements LockEvent {

		@Override
		public String toString() {
			return describe("Deadlock at", this.key, this.name, null) + ": " + this.cycle;
		}

	}

	/**
	 * An operator has released a lock by force, through this instance. The holder may be
	 * in any instance.
	 *
	 * @param key the key of the lock
	 * @param holder the holder, as {@code application@host/pid}, or null if it was
	 * another program. Of several holders, one is named: {@code application@host/pid and
	 * 3 others}
	 * @param principal the name of the operator, or null if it is unknown
	 */
	record ForceReleased(String key, @Nullable String holder, @Nullable String principal) implements LockEvent {

		@Override
		public String toString() {
			return "ForceReleased lock '%s' of %s, by %s".formatted(LockException.printable(this.key), this.holder,
					(this.principal != null) ? "'" + LockException.printable(this.principal) + "'" : "an unknown user");
		}

	}

	/**
	 * The store of the locks fails, at least for some of them.
	 *
	 * @param failure the first failure
	 */
	record StoreDegraded(LockStoreException failure) implements LockEvent {

	}

	/**
	 * The store of the locks is reliable again.
	 *
	 * @param outage the length of the outage
	 */
	record StoreRecovered(Duration outage) implements LockEvent {

	}

}

package io.distributedlock.overload;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

import io.distributedlock.watch.Obstacle;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the load that waiting for locks puts on the threads of a web server. The load is
 * <em>high</em> once half of all threads wait, and only then may callers be refused.
 * Times are those of the monotonic clock.
 * <p>
 * A burst or a failover looks like an overload until it ends, so a caller may be refused
 * only after a whole wait time has proved too short: either many callers have
 * {@link Timeouts timed out} for the same cause, or the {@link RequestQueue} grows and
 * its requests wait that long for a thread.
 */
final class WaitingLoad {

	/**
	 * A high load ends only after fewer than half of the threads have been waiting for
	 * this long. Callers that arrived together also leave together, and the short gap
	 * until the next ones arrive must not reset the guard.
	 */
	private static final long END_DELAY = Duration.ofSeconds(1).toNanos();

	private final int halfOfThreads;

	/**
	 * The callers in the order of their arrival, with their
	 * {@link Caller#permittedRefusals()}.
	 */
	private final Map<Caller, Set<Obstacle>> callers = new LinkedHashMap<>();

	private final Timeouts timeouts;

	private final RequestQueue queue;

	private volatile State state = State.LOW;

	private long lastHighAt;

	/**
	 * Since when the server has been backed up. Each warning resets this time.
	 */
	private long backedUpSince;

	WaitingLoad(int threads, long now) {
		this.halfOfThreads = Math.max(threads / 2, 1);
		this.timeouts = new Timeouts(threads, now);
		this.queue = new RequestQueue(now);
	}

	boolean isHigh() {
		return this.state != State.LOW;
	}

	synchronized boolean contains(Caller caller) {
		return this.callers.containsKey(caller);
	}

	/**
	 * Add a caller that begins to wait.
	 * @param permitted the obstacles for which it may ever be refused
	 * @return whether the load has just become high, and so must be {@link #review
	 * reviewed} from now on
	 */
	synchronized boolean add(Caller caller, Set<Obstacle> permitted, long now) {
		this.callers.put(caller, permitted);
		this.timeouts.waits(caller);
		if (isHigh() || this.callers.size() < this.halfOfThreads) {
			return false;
		}
		this.state = State.HIGH;
		this.lastHighAt = now;
		this.backedUpSince = now;
		this.queue.restart(now);
		return true;
	}

	/**
	 * Remove a caller whose wait has ended.
	 * @param obstacle what has kept it from its lock, or null if that was granted
	 */
	synchronized void remove(Caller caller, @Nullable Obstacle obstacle, long now) {
		if (this.callers.size() >= this.halfOfThreads) {
			this.lastHighAt = now;
		}
		this.callers.remove(caller);
		if (obstacle != null) {
			this.timeouts.failed(caller, obstacle, now);
		}
		else {
			this.timeouts.granted(caller, now);
		}
	}

	/**
	 * Record the state of the server's queue, and check whether the high load has ended.
	 * @param delay for how long a request has been waiting for a thread
	 * @return whether the load is still high
	 */
	synchronized boolean review(ServerThreads threads, long delay, long now) {
		this.timeouts.update(now);
		this.queue.update(threads.queued(), threads.hidesRequests(), delay, now);
		if (!this.queue.isBackedUp()) {
			this.backedUpSince = now;
		}
		if (this.callers.size() < this.halfOfThreads && now - this.lastHighAt >= END_DELAY
				&& !this.queue.hasRecentRefusals()) {
			this.state = State.LOW;
		}
		return isHigh();
	}

	/**
	 * Return the callers to refuse, the latest first. Among the callers that may be
	 * refused, the earliest go on waiting, on up to half of the threads. One key gets at
	 * most half of the places that the other keys leave, so that its lock stays in use
	 * and further keys find room.
	 */
	synchronized Deque<Surplus> surplus(long now) {
		Deque<Surplus> surplus = new ArrayDeque<>();
		Map<String, Integer> keptByKey = new HashMap<>();
		int free = this.halfOfThreads;
		for (Map.Entry<Caller, Set<Obstacle>> each : this.callers.entrySet()) {
			Caller caller = each.getKey();
			Set<Obstacle> obstacles = EnumSet.noneOf(Obstacle.class);
			for (Obstacle obstacle : each.getValue()) {
				if (this.timeouts.predictsTimeout(caller, obstacle)
						|| (obstacle == Obstacle.BUSY_LOCK && this.queue.permitsRefusal(caller, now))) {
					obstacles.add(obstacle);
				}
			}
			if (!obstacles.isEmpty() && keptByKey.getOrDefault(caller.key(), 0) < free) {
				keptByKey.merge(caller.key(), 1, Integer::sum);
				free--;
			}
			else if (!obstacles.isEmpty()) {
				surplus.addFirst(new Surplus(caller, obstacles));
			}
		}
		return surplus;
	}

	/**
	 * Record that a caller was refused.
	 * @return whether it is the first one since the load became high
	 */
	synchronized boolean refused(Caller caller, Obstacle obstacle, long now) {
		this.lastHighAt = now;
		if (obstacle == Obstacle.BUSY_LOCK) {
			this.queue.refused(caller, now);
		}
		boolean first = this.state == State.HIGH;
		if (first) {
			this.state = State.REFUSING;
		}
		return first;
	}

	/**
	 * Find out whether waiters have backed up the server for a whole wait time, in spite
	 * of any refusals. After it has returned a key, this method returns null for another
	 * wait time.
	 * @return the key for which most callers wait, or null if no warning is due
	 */
	synchronized @Nullable String takeKeyToWarnOf(long now) {
		long backedUpFor = now - this.backedUpSince;
		Map<String, Integer> byKey = new HashMap<>();
		this.callers.keySet()
			.stream()
			.filter((each) -> backedUpFor >= Math.max(each.waitTime(), END_DELAY))
			.forEach((each) -> byKey.merge(each.key(), 1, Integer::sum));
		if (byKey.values().stream().mapToInt(Integer::intValue).sum() < this.halfOfThreads) {
			return null;
		}
		this.backedUpSince = now;
		return Collections.max(byKey.entrySet(), Map.Entry.comparingByValue()).getKey();
	}

	/**
	 * A caller to refuse.
	 *
	 * @param caller the caller
	 * @param obstacles the caller is refused only if one of these keeps it from its lock
	 */
	record Surplus(Caller caller, Set<Obstacle> obstacles) {

	}

	private enum State {

		LOW, HIGH, REFUSING

	}

}

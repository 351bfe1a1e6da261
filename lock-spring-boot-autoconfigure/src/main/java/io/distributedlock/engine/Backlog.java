package io.distributedlock.engine;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ObjLongConsumer;

import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Sweep;
import org.jspecify.annotations.Nullable;

/**
 * Holds requests back while the store is too far behind, and sends them in order as it
 * catches up. Here they need little memory, delay no renewal, and can be dropped.
 * <p>
 * Requests are numbered, and a reply also makes room for all earlier requests. So one
 * hung server among several does not hold back the requests for the others.
 *
 * @param <T> the type of a request
 */
final class Backlog<T> {

	static final int MAX_UNDER_WAY = 1024;

	/**
	 * The result of {@link #nextNumber()} for a request that cannot be sent yet.
	 */
	static final long NO_ROOM = 0;

	/**
	 * One request is sent after this time even without room, as it may be for a server
	 * that replies.
	 */
	private static final long PROBE_INTERVAL = Duration.ofMillis(100).toNanos();

	/**
	 * The most requests that one run sends, because the timer also has to renew leases.
	 */
	private static final int MAX_PER_RUN = 128;

	private final LockClock clock;

	private final ObjLongConsumer<T> sender;

	private final Sweep sweep;

	private final AtomicLong lastSent = new AtomicLong();

	private final AtomicLong lastEnded = new AtomicLong();

	private final Map<T, Long> waitingSince = new LinkedHashMap<>();

	private volatile int size;

	private volatile long nextProbe;

	/**
	 * Create a backlog.
	 * @param sender sends a request that was held back, and gets its number
	 */
	Backlog(LockTimer timer, LockClock clock, ObjLongConsumer<T> sender) {
		this.clock = clock;
		this.sender = sender;
		this.sweep = new Sweep(timer, clock::nanoTime, this::sendSome);
	}

	/**
	 * Return the number of a request that the caller sends now, or {@link #NO_ROOM}.
	 * Concurrent callers may exceed the limit by one each.
	 */
	long nextNumber() {
		return (this.size == 0 && hasRoom()) ? this.lastSent.incrementAndGet() : NO_ROOM;
	}

	private boolean hasRoom() {
		return this.lastSent.get() - this.lastEnded.get() < MAX_UNDER_WAY;
	}

	void add(T request) {
		long now = this.clock.nanoTime();
		synchronized (this) {
			if (this.size == 0) {
				this.nextProbe = now + PROBE_INTERVAL;
			}
			this.waitingSince.put(request, now);
			this.size = this.waitingSince.size();
		}
		plan();
	}

	synchronized void remove(T request) {
		this.waitingSince.remove(request);
		this.size = this.waitingSince.size();
	}

	/**
	 * Stop counting a request, and all before it.
	 */
	void ended(long number) {
		this.lastEnded.accumulateAndGet(number, Math::max);
		plan();
	}

	/**
	 * Make room for all requests that wait now.
	 */
	void letAllPass() {
		ended(this.lastSent.get() + this.size);
	}

	int size() {
		return this.size;
	}

	/**
	 * Return for how many nanoseconds the first request has been held back.
	 */
	synchronized long delay(long now) {
		return (this.size > 0) ? now - this.waitingSince.values().iterator().next() : 0;
	}

	private void plan() {
		if (this.size > 0) {
			this.sweep.by(hasRoom() ? this.clock.nanoTime() : this.nextProbe);
		}
	}

	private void sendSome() {
		long now = this.clock.nanoTime();
		for (int i = 0; i < MAX_PER_RUN && this.size > 0 && (hasRoom() || now - this.nextProbe >= 0); i++) {
			this.nextProbe = now + PROBE_INTERVAL;
			LockTimer.run(this::sendFirst);
		}
		plan();
	}

	/**
	 * Send all requests on the current thread, because the timer is about to stop.
	 */
	void sendAll() {
		while (this.size > 0) {
			sendFirst();
		}
	}

	private void sendFirst() {
		T first = takeFirst();
		if (first != null) {
			this.sender.accept(first, this.lastSent.incrementAndGet());
		}
	}

	private synchronized @Nullable T takeFirst() {
		if (this.size == 0) {
			return null;
		}
		T first = this.waitingSince.keySet().iterator().next();
		remove(first);
		return first;
	}

}

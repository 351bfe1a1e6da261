package io.distributedlock.metrics;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Passes on incidents: events that need an alert even if they happen only once. It also
 * remembers each type for each lock name, because beans may use locks before any meter is
 * bound.
 */
final class IncidentRegistry {

	private final Set<Incident> seen = ConcurrentHashMap.newKeySet();

	private final List<Consumer<Incident>> observers = new CopyOnWriteArrayList<>();

	/**
	 * Run an action now for the earlier incidents, and later for each new one.
	 */
	void observe(Consumer<Incident> observer) {
		this.observers.add(observer);
		this.seen.forEach(observer);
	}

	/**
	 * Report an incident.
	 * @param name the name of the lock, as bounded by {@link LockNames}
	 */
	void report(IncidentType type, String name) {
		Incident incident = new Incident(type, name);
		this.seen.add(incident);
		this.observers.forEach((observer) -> observer.accept(incident));
	}

	record Incident(IncidentType type, String name) {

	}

	enum IncidentType {

		/**
		 * A lock was lost before its release.
		 */
		LOST,

		/**
		 * The fence has refused a commit.
		 */
		FENCE,

		/**
		 * A method has run without its lock.
		 */
		UNLOCKED,

		/**
		 * A caller was a deadlock victim.
		 */
		DEADLOCK,

		/**
		 * The store has refused a request.
		 */
		REFUSED

	}

}

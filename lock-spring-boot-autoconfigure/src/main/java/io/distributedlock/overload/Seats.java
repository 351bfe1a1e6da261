package io.distributedlock.overload;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The threads that callers keep even in an overload. A caller gets a seat if more seats
 * are free than its key has taken, and is surplus otherwise. So a hot key takes at most
 * half of the seats, which keeps its lock busy and leaves room for other keys. Guarded by
 * the {@link Crowd}.
 */
final class Seats {

	private final int count;

	private final Set<Caller> seated = new HashSet<>();

	private final Map<String, Integer> takenByKey = new HashMap<>();

	private final List<Caller> surplus = new ArrayList<>();

	Seats(int count) {
		this.count = count;
	}

	void add(Caller caller) {
		if (this.takenByKey.getOrDefault(caller.key(), 0) < this.count - this.seated.size()) {
			this.takenByKey.merge(caller.key(), 1, Integer::sum);
			this.seated.add(caller);
		}
		else {
			this.surplus.add(0, caller);
		}
	}

	void remove(Caller caller) {
		if (this.seated.remove(caller)) {
			this.takenByKey.computeIfPresent(caller.key(), (key, taken) -> (taken > 1) ? taken - 1 : null);
		}
		else {
			this.surplus.remove(caller);
		}
	}

	/**
	 * Return the callers without a seat, the latest first.
	 */
	List<Caller> surplus() {
		return List.copyOf(this.surplus);
	}

}

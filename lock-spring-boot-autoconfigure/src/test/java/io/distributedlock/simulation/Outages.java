package io.distributedlock.simulation;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * The faults that have struck one {@link Instance} for some time.
 */
final class Outages {

	private final List<Outage> all = new ArrayList<>();

	private final Map<Fault, Long> ends = new EnumMap<>(Fault.class);

	private long end = Nanos.LONG_AGO;

	void add(Fault fault, long from, long until) {
		this.all.add(new Outage(fault, from, until));
		this.ends.merge(fault, until, Math::max);
		this.end = Math.max(this.end, until);
	}

	/**
	 * Return when the last fault ends or has ended.
	 */
	long end() {
		return this.end;
	}

	long endOf(Fault fault) {
		return this.ends.getOrDefault(fault, Nanos.LONG_AGO);
	}

	/**
	 * Return the time from the first to the last moment of a period at which the instance
	 * could not use the store. Lost hints do not prevent that.
	 */
	long spanWithin(long from, long until) {
		long first = until;
		long last = from;
		for (Outage outage : this.all) {
			if (outage.fault() != Fault.LOST_HINTS && outage.until() > from) {
				first = Math.min(first, Math.max(outage.from(), from));
				last = Math.max(last, Math.min(outage.until(), until));
			}
		}
		return Math.max(last - first, 0);
	}

	private record Outage(Fault fault, long from, long until) {

	}

}

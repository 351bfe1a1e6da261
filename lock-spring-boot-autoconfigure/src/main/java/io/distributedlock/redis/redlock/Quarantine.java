package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Collections;
import java.util.List;

import org.jspecify.annotations.Nullable;

/**
 * Time for which a node must not vote because it may have lost locks. It ends when all
 * leases have run out that the node may have granted before its restart.
 */
final class Quarantine {

	/**
	 * By how much the real uptime of a server may be shorter than the one it reports.
	 * Redis computes its uptime from two times in full seconds.
	 */
	private static final Duration PRECISION = Duration.ofSeconds(1);

	private final Duration longest;

	Quarantine(RedlockSettings settings) {
		Duration maxTtl = settings.maxTtl();
		this.longest = settings.nodesPersistEveryWrite() ? Duration.ZERO : maxTtl.plus(maxTtl.dividedBy(100));
	}

	/**
	 * Return the time from now until a node may vote.
	 * @param uptime the uptime of its server by its own clock, which may have been set
	 * meanwhile
	 * @param away the time since the connection to another run of the server was lost, by
	 * our clock, or null if no other run is known
	 */
	Duration remaining(Duration uptime, @Nullable Duration away) {
		Duration age = uptime.minus(PRECISION);
		if (away != null) {
			// A server that was already up when the last one was lost gets the full
			// quarantine. It is not a restart but another server, which has never had the
			// data
			age = (uptime.compareTo(away) > 0) ? Duration.ZERO : Collections.min(List.of(age, away));
		}
		Duration remaining = this.longest.minus(age.isNegative() ? Duration.ZERO : age);
		return remaining.isNegative() ? Duration.ZERO : remaining;
	}

}

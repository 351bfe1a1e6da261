package io.distributedlock.chaos;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Function;

import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RespException;

/**
 * Simulates the effect of a clock jump on the keys of a server: all of them expire
 * earlier or later by the same time. The clock itself does not change, as a process has
 * no clock of its own, so the server still reports the correct time.
 */
final class ClockJump {

	/**
	 * ARGV[1] is the jump in milliseconds. Keys with their expected values follow; a key
	 * with another value does not change. Without them, all keys change.
	 */
	private static final String SCRIPT = """
			local function jump(key)
			  local left = redis.call('PTTL', key)
			  if left >= 0 then
			    -- Zero or less removes the key
			    redis.call('PEXPIRE', key, left - tonumber(ARGV[1]))
			  end
			end
			if #ARGV == 1 then
			  for _, key in ipairs(redis.call('KEYS', '*')) do
			    jump(key)
			  end
			end
			for i = 2, #ARGV, 2 do
			  if redis.call('GET', ARGV[i]) == ARGV[i + 1] then
			    jump(ARGV[i])
			  end
			end
			""";

	/**
	 * Returns all keys of locks with their values. These keys are strings, but not
	 * counter keys or turns.
	 */
	private static final String LOCKS = """
			local locks = {}
			for _, key in ipairs(redis.call('KEYS', '*')) do
			  if redis.call('TYPE', key).ok == 'string' and not key:find(':fence$') and not key:find(':turn$') then
			    table.insert(locks, key)
			    table.insert(locks, redis.call('GET', key))
			  end
			end
			return locks
			""";

	/**
	 * Errors of a server that is not a primary, or not part of a working Cluster.
	 */
	private static final List<String> NO_MASTER = List.of("READONLY", "CLUSTERDOWN", "cluster is down",
			"non local key");

	private ClockJump() {
	}

	/**
	 * Return the clock jumps of a server whose locks no other server knows: a jump
	 * forward, so that the server forgets locks, and a jump backward.
	 * @param server chooses the server
	 */
	static List<Fault> faults(String name, Function<Random, RedisServerProcess> server) {
		return List.of(
				Fault.momentary(name + " expiry as after a clock jump forward", true,
						(random) -> of(server.apply(random), any(random))),
				Fault.momentary(name + " expiry as after a clock jump backward", false,
						(random) -> of(server.apply(random), any(random).negated())));
	}

	/**
	 * Return a jump by up to twice the time to live.
	 */
	static Duration any(Random random) {
		return Duration.ofMillis(1 + random.nextInt((int) Campaign.TTL.multipliedBy(2).toMillis()));
	}

	/**
	 * Let the keys of a server end as after a jump of its clock.
	 * @param by the length of the jump, negative for a jump backward
	 */
	static void of(RedisServerProcess server, Duration by) {
		run(server, by, List.of());
	}

	/**
	 * On some of several independent servers, let locks end as after a jump of their
	 * clocks, but only locks that have the same holder on all servers.
	 * @param jumping the servers whose clocks jump
	 * @param all all servers
	 * @param by the length of the jump, more than a time to live
	 * @return the number of locks that have ended
	 */
	static int whereAllAgree(Collection<RedisServerProcess> jumping, Collection<RedisServerProcess> all, Duration by) {
		List<Entry> agreed = new ArrayList<>(locks(jumping.iterator().next()));
		// The value of a shared lock does not name its readers
		agreed.removeIf((entry) -> entry.value().startsWith("readers@"));
		all.forEach((server) -> agreed.retainAll(locks(server)));
		if (!agreed.isEmpty()) {
			jumping.forEach((server) -> run(server, by, agreed));
		}
		return agreed.size();
	}

	private static void run(RedisServerProcess server, Duration by, List<Entry> only) {
		List<String> command = new ArrayList<>(List.of("EVAL", SCRIPT, "0", Long.toString(by.toMillis())));
		only.forEach((entry) -> command.addAll(List.of(entry.key(), entry.value())));
		try {
			server.cli(command.toArray(String[]::new));
		}
		catch (RespException ex) {
			String message = String.valueOf(ex.getMessage());
			if (NO_MASTER.stream().noneMatch(message::contains)) {
				throw ex;
			}
			// Only for the moment, because of a late failover
		}
	}

	private static List<Entry> locks(RedisServerProcess server) {
		List<?> reply = (List<?>) Objects.requireNonNull(server.cli("EVAL", LOCKS, "0"));
		List<Entry> entries = new ArrayList<>();
		for (int i = 0; i < reply.size(); i += 2) {
			entries.add(new Entry((String) reply.get(i), (String) reply.get(i + 1)));
		}
		return entries;
	}

	/**
	 * A key of a lock and its holder.
	 */
	private record Entry(String key, String value) {

	}

}

package io.distributedlock.redis.internal;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

import io.distributedlock.InternalApi;
import io.distributedlock.LockSpec;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import org.jspecify.annotations.Nullable;

/**
 * Collects and reads the replies of Redis.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Replies {

	private Replies() {
	}

	/**
	 * Read the reply to {@code INFO}.
	 * @param info the reply
	 * @return the values by their names
	 */
	public static Map<String, String> info(String info) {
		return info.lines()
			.filter((line) -> line.indexOf(':') > 0)
			.collect(Collectors.toMap((line) -> line.substring(0, line.indexOf(':')),
					(line) -> line.substring(line.indexOf(':') + 1).trim(), (first, second) -> second));
	}

	/**
	 * Read the state of a lock.
	 * @param key the key of the lock
	 * @param reply owner ID of the holder or null, its time to live in milliseconds, last
	 * fencing token, time in microseconds and, unless they are not known, the number of
	 * waiters and the first of them, and the other holders of a shared lock if there are
	 * any
	 * @return the state
	 */
	public static LockState lockState(String key, List<Object> reply) {
		String holder = (reply.get(0) != null) ? text(reply.get(0)) : null;
		long lastToken = (Long) reply.get(2);
		List<?> waiters = (reply.size() > 4) ? (List<?>) reply.get(5) : List.of();
		int waiting = (reply.size() > 4) ? Math.toIntExact((Long) reply.get(4)) : 0;
		return new LockState(key, holder, (holder != null) ? heldFor(holder, lastToken, (Long) reply.get(3)) : null,
				(holder != null) ? timeToLive((Long) reply.get(1)) : Duration.ZERO, lastToken, texts(waiters), waiting,
				(reply.size() > 6) ? texts((List<?>) reply.get(6)) : List.of());
	}

	private static List<String> texts(List<?> replies) {
		return replies.stream().map(Replies::text).toList();
	}

	/**
	 * Read a string.
	 * @param reply the bytes that Redis has returned
	 * @return the text
	 */
	public static String text(Object reply) {
		return new String((byte[]) reply, StandardCharsets.UTF_8);
	}

	/**
	 * Return how long a lock has been held. The fencing tokens of a grant start with its
	 * time, or slightly later if grants follow one another within microseconds. The
	 * latest grant of a shared lock may be that of another holder.
	 * @param holder the owner ID of the holder
	 * @param lastToken the last fencing token, or 0 if it is not known any more
	 * @param now the time of the server, in microseconds
	 * @return the time, or null if it is not known
	 */
	public static @Nullable Duration heldFor(String holder, long lastToken, long now) {
		long grantedAt = lastToken - LockStore.TOKENS_PER_GRANT + 1;
		return (lastToken > 0 && LeaseRequest.permits(holder) == 1)
				? Duration.of(Math.max(now - grantedAt, 0), ChronoUnit.MICROS) : null;
	}

	/**
	 * Convert a PTTL, which is -1 if the key never expires and -2 if there is no key.
	 * Another program may have chosen a longer time than locks can have here.
	 * @param millis the time to live
	 * @return the duration
	 */
	public static Duration timeToLive(long millis) {
		return (millis == -1 || millis > LockSpec.MAX_DURATION.toMillis()) ? LockSpec.MAX_DURATION
				: Duration.ofMillis(Math.max(0, millis));
	}

}

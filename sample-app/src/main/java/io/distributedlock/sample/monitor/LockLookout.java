package io.distributedlock.sample.monitor;

import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

import io.distributedlock.LockStoreException;
import io.distributedlock.actuate.endpoint.LockDescriptors;
import io.distributedlock.actuate.endpoint.LocksEndpoint;
import io.distributedlock.sample.leader.LeaderConfiguration;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Component;

/**
 * Asks the Actuator endpoint {@code locks} for all locks, their holders and waiters. It
 * also checks that the shop can reach its data, so that the page says "Live" only while
 * calls work.
 */
@Component
class LockLookout {

	private static final Log logger = LogFactory.getLog(LockLookout.class);

	private static final int SIZE = 200;

	/**
	 * Waiting callers are counted up to this number.
	 */
	private static final int WAITS = 1000;

	/**
	 * In a Redis that is full of other data, a page may have few locks, or none.
	 */
	private static final int MAX_PAGES = 10;

	private final ObjectProvider<LocksEndpoint> endpoint;

	private final StringRedisTemplate redis;

	LockLookout(ObjectProvider<LocksEndpoint> endpoint, StringRedisTemplate redis) {
		this.endpoint = endpoint;
		this.redis = redis;
	}

	LockTable look() {
		LocksEndpoint endpoint = this.endpoint.getIfAvailable();
		if (endpoint == null) {
			return LockTable.unknown("There are no locks to look at: locks or their endpoint are switched off.");
		}
		try {
			LockTable table = look(endpoint);
			// The shop has its own connection, which comes back later after an outage
			this.redis.execute(RedisConnection::ping, true);
			return table;
		}
		catch (LockStoreException ex) {
			logger.debug("Cannot look at locks", ex);
			return LockTable.unknown("The store of the locks does not answer.");
		}
		catch (DataAccessException ex) {
			logger.debug("Cannot reach the data of the shop", ex);
			return LockTable.unknown("The shop cannot reach its data in Redis.");
		}
	}

	private static LockTable look(LocksEndpoint endpoint) {
		Map<String, LockDescriptors.Lock> locks = new TreeMap<>();
		String cursor = null;
		for (int i = 0; i == 0 || (cursor != null && i < MAX_PAGES && locks.size() < SIZE); i++) {
			LockDescriptors.Page page = page(endpoint, cursor);
			page.locks().forEach((lock) -> locks.put(lock.key(), lock));
			cursor = page.cursor();
		}
		LockDescriptors.Instance here = (LockDescriptors.Instance) endpoint.locks(null, "instance", null, WAITS, null);
		Set<String> heldHere = here.held().stream().map(LockDescriptors.Hold::key).collect(Collectors.toSet());
		Map<String, Long> waitingHere = here.waiting()
			.stream()
			.collect(Collectors.groupingBy(LockDescriptors.Wait::key, Collectors.counting()));
		Function<LockDescriptors.Lock, LockTable.Row> row = (lock) -> new LockTable.Row(lock,
				heldHere.contains(lock.key()), waitingHere.getOrDefault(lock.key(), 0L));
		LockDescriptors.Lock leader = locks.remove(LeaderConfiguration.KEY);
		return new LockTable(Instant.now(), (leader != null) ? row.apply(leader) : null,
				locks.values().stream().map(row).toList(), cursor != null, here.totals(), null);
	}

	private static LockDescriptors.Page page(LocksEndpoint endpoint, @Nullable String cursor) {
		return (LockDescriptors.Page) endpoint.locks(null, "all", cursor, SIZE, null);
	}

}

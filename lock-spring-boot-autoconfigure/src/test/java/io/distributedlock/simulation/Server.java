package io.distributedlock.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

import io.distributedlock.engine.SimulatedTime;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.store.FormerKeyOwnerIds;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import org.jspecify.annotations.Nullable;

/**
 * The store that all instances share. The checks read it directly, and the instances use
 * it through their {@link Connection}.
 */
final class Server {

	final MemoryLockStore store;

	private final SimulatedTime time;

	private final Map<String, Removal> removals = new HashMap<>();

	/**
	 * What the checks have read since the last command. They read far more often than the
	 * instances write.
	 */
	private final Map<String, Key> cache = new HashMap<>();

	Server(SimulatedTime time) {
		this.time = time;
		this.store = TimedMemoryLocks.create(time::nanoTime);
	}

	<T> T execute(Supplier<CompletionStage<T>> command) {
		T result = command.get().toCompletableFuture().join();
		this.cache.clear();
		return result;
	}

	Key read(String name) {
		long now = this.time.nanoTime();
		Key key = this.cache.get(name);
		if (key == null || key.mayHaveExpiredBy(now)) {
			LockState state = this.store.inspect(name).toCompletableFuture().join();
			List<String> holders = new ArrayList<>(state.others());
			if (state.holder() != null) {
				holders.add(state.holder());
			}
			key = new Key(holders, state.waiters(), now + state.remaining().toNanos(), now);
			this.cache.put(name, key);
		}
		return key;
	}

	/**
	 * Return the owner IDs of all holders and waiters of a lock.
	 */
	List<String> ownersOf(Lock lock) {
		List<String> owners = new ArrayList<>();
		for (String key : lock.storedKeys) {
			owners.addAll(read(key).holders());
			owners.addAll(read(key).waiters());
		}
		return owners;
	}

	CompletionStage<LockState> forceRelease(String key) {
		recordRemoval(key, Fault.FORCED_RELEASE);
		return this.store.forceRelease(key);
	}

	/**
	 * Forget a key. The waiters go first, from the back, so that none gets its turn. The
	 * fencing tokens go on rising, as they do in Redis, which takes them from its clock.
	 */
	void lose(String key) {
		recordRemoval(key, Fault.LOST_KEYS);
		List<String> owners = new ArrayList<>(read(key).holders());
		owners.addAll(read(key).waiters());
		Collections.reverse(owners);
		owners.forEach((owner) -> execute(() -> this.store.release(new LeaseRequest(key, owner, Duration.ZERO))));
	}

	private void recordRemoval(String key, Fault cause) {
		for (String holder : read(key).holders()) {
			this.removals.put(FormerKeyOwnerIds.ownerOf(holder), new Removal(cause, this.time.nanoTime()));
		}
	}

	/**
	 * Return how a fault last took the lock from an owner, or null if none did.
	 */
	@Nullable Removal removalOf(String owner) {
		return this.removals.get(FormerKeyOwnerIds.ownerOf(owner));
	}

	/**
	 * A key of the store. It expires with the lease of its last holder.
	 */
	record Key(List<String> holders, List<String> waiters, long expiry, long readAt) {

		boolean mayHaveExpiredBy(long now) {
			return switch (this.holders.size()) {
				case 0 -> false;
				case 1 -> now >= this.expiry;
				default -> now > this.readAt;
			};
		}

	}

	record Removal(Fault cause, long time) {

	}

}

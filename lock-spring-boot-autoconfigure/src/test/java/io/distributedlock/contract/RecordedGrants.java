package io.distributedlock.contract;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Function;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.StoreListener;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * Asks the store after each message until it grants the lock, and records the grants.
 */
final class RecordedGrants implements StoreListener {

	private final ConcurrentMap<String, Long> tokens = new ConcurrentHashMap<>();

	/**
	 * The token granted to each owner, or null if the latest reply was not a grant.
	 */
	private final Map<String, CompletionStage<@Nullable Long>> replies = new HashMap<>();

	private final Set<String> told = ConcurrentHashMap.newKeySet();

	private final Set<String> revoked = ConcurrentHashMap.newKeySet();

	private final Function<String, CompletionStage<AcquireReply>> ask;

	/**
	 * Create a listener.
	 * @param ask asks the store for the lock on behalf of an owner
	 */
	RecordedGrants(Function<String, CompletionStage<AcquireReply>> ask) {
		this.ask = ask;
	}

	/**
	 * Ask when the previous reply has arrived, unless it was a grant. In a Cluster each
	 * node repeats the message, so the last one may arrive after the owner has released
	 * the lock. Another request would then queue the owner again.
	 */
	@Override
	public synchronized void hinted(String owner) {
		this.told.add(owner);
		CompletionStage<@Nullable Long> previous = this.replies.getOrDefault(owner,
				CompletableFuture.completedStage(null));
		this.replies.put(owner, previous.thenCompose((token) -> (token != null) ? previous : ask(owner)));
	}

	private CompletionStage<@Nullable Long> ask(String owner) {
		return this.ask.apply(owner).handle((reply, failure) -> {
			if (!(reply instanceof AcquireReply.Granted granted)) {
				return null;
			}
			this.tokens.put(owner, granted.fencingToken());
			return granted.fencingToken();
		});
	}

	@Override
	public void revoked(String owner) {
		this.revoked.add(owner);
	}

	@Override
	public void checkAll() {
		// Only tells when to ask again
	}

	/**
	 * The store derives its time limits from this, and a busy machine must not reach
	 * them.
	 */
	@Override
	public Duration responseTimeout() {
		return Duration.ofSeconds(10);
	}

	/**
	 * Return the owners whose lock was released by force, according to the store.
	 */
	Collection<String> revoked() {
		return this.revoked;
	}

	/**
	 * Return the owners that the store has told to ask.
	 */
	Collection<String> told() {
		return this.told;
	}

	Collection<String> owners() {
		return this.tokens.keySet();
	}

	/**
	 * Wait for the grant of an owner.
	 */
	long await(String owner) {
		return Awaitility.await()
			.atMost(Duration.ofSeconds(5))
			.pollInterval(Duration.ofMillis(2))
			.until(() -> this.tokens.get(owner), (token) -> token != null);
	}

}

package io.distributedlock.store;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import org.jspecify.annotations.Nullable;

/**
 * Shows the engine one lock where the store has several keys. The further keys are its
 * <em>companion keys</em>: the former keys under which earlier versions hold the same
 * lock, or the keys of a {@linkplain TokenUse use of a lock token}. Requests without a
 * {@link CompanionKeysClaim} go to the store unchanged. A store may throw its exceptions,
 * but the engine gets them as failed stages.
 * <p>
 * {@link #inspect} and {@link #forceRelease} get only the current key. The former keys
 * come from the {@linkplain FormerKeyOwnerIds holder's owner ID}, or, as earlier versions
 * name none, from the requests that this instance has lately found busy.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class CompanionKeysStore implements LockStore {

	private static final int MAX_REMEMBERED = 256;

	private static final int MAX_REMEMBERED_LENGTH = 2048;

	private final LockStore store;

	private final LockTimer timeouts;

	/**
	 * The former keys of busy locks by their current key, the oldest first.
	 */
	private final Map<String, List<String>> remembered = new LinkedHashMap<>();

	private volatile @Nullable StoreListener listener;

	/**
	 * Create a store.
	 * @param store the store of the keys
	 * @param timeouts limits the wait for a reply
	 */
	public CompanionKeysStore(LockStore store, LockTimer timeouts) {
		this.store = store;
		this.timeouts = timeouts;
	}

	@Override
	public CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
		return staged(() -> {
			CompanionKeysClaim claim = request.companionKeys();
			if (claim == null) {
				return this.store.acquire(request, enqueue);
			}
			StoreListener engine = this.listener;
			Duration timeout = (engine != null) ? engine.responseTimeout() : request.ttl();
			return new FormerKeysRequest(this.store, request, claim).acquire(enqueue, timeout, this.timeouts)
				.thenApply((reply) -> {
					if (reply instanceof AcquireReply.Busy) {
						remember(request.key(), claim.keys());
					}
					return reply;
				});
		});
	}

	@Override
	public CompletionStage<List<AcquireReply>> recheck(List<LeaseRequest> requests) {
		return staged(() -> recheckAll(requests));
	}

	private CompletionStage<List<AcquireReply>> recheckAll(List<LeaseRequest> requests) {
		List<LeaseRequest> plain = requests.stream().filter((request) -> request.companionKeys() == null).toList();
		if (plain.size() == requests.size()) {
			return this.store.recheck(requests);
		}
		CompletionStage<List<AcquireReply>> ofPlain = plain.isEmpty() ? CompletableFuture.completedFuture(List.of())
				: this.store.recheck(plain);
		List<LeaseRequest> others = requests.stream().filter((request) -> request.companionKeys() != null).toList();
		return ofPlain.thenCombine(LockStore.super.recheck(others), (plainReplies, otherReplies) -> {
			Iterator<AcquireReply> nextPlain = plainReplies.iterator();
			Iterator<AcquireReply> nextOther = otherReplies.iterator();
			return requests.stream()
				.map((request) -> ((request.companionKeys() != null) ? nextOther : nextPlain).next())
				.toList();
		});
	}

	@Override
	public CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
		return staged(() -> renewAll(requests));
	}

	private CompletionStage<List<RenewReply>> renewAll(List<LeaseRequest> requests) {
		if (requests.stream().allMatch((request) -> request.companionKeys() == null)) {
			return this.store.renew(requests);
		}
		List<LeaseRequest> all = new ArrayList<>();
		for (LeaseRequest request : requests) {
			CompanionKeysClaim claim = request.companionKeys();
			all.addAll((claim != null) ? keys(request, claim).renewals() : List.of(request));
		}
		return this.store.renew(all).thenApply((replies) -> {
			List<RenewReply> combined = new ArrayList<>(requests.size());
			int from = 0;
			for (LeaseRequest request : requests) {
				CompanionKeysClaim claim = request.companionKeys();
				int to = from + ((claim != null) ? claim.size() : 1);
				combined
					.add((claim != null) ? keys(request, claim).renewed(replies.subList(from, to)) : replies.get(from));
				from = to;
			}
			return combined;
		});
	}

	@Override
	public CompletionStage<Boolean> release(LeaseRequest request) {
		if (request.isMark()) {
			// A mark is never released. The engine releases every request that it has
			// given up, but the success that the mark records has happened.
			return CompletableFuture.completedStage(true);
		}
		return staged(() -> {
			CompanionKeysClaim claim = request.companionKeys();
			return (claim != null) ? keys(request, claim).release() : this.store.release(request);
		});
	}

	@Override
	public CompletionStage<Boolean> keep(LeaseRequest request) {
		return staged(() -> {
			CompanionKeysClaim claim = request.companionKeys();
			return (claim != null) ? keys(request, claim).keep() : this.store.keep(request);
		});
	}

	@Override
	public CompletionStage<Void> awaitReplicas(List<LeaseRequest> requests) {
		return staged(() -> this.store.awaitReplicas(requests));
	}

	@Override
	public CompletionStage<Boolean> keepAfterUse(LeaseRequest request, LeaseRequest useKey) {
		return staged(() -> this.store.keepAfterUse(request, useKey));
	}

	/**
	 * Turn an exception that an operation throws into a failed stage.
	 */
	private static <T> CompletionStage<T> staged(Supplier<CompletionStage<T>> operation) {
		try {
			return operation.get();
		}
		catch (RuntimeException ex) {
			return CompletableFuture.failedStage(ex);
		}
	}

	private KeyGroup keys(LeaseRequest request, CompanionKeysClaim claim) {
		TokenUse use = claim.tokenUse();
		return (use != null) ? use.keys(this.store, request) : new FormerKeysRequest(this.store, request, claim);
	}

	/**
	 * Transfer a lock. Unlike the other operations, this one lets an exception of the
	 * store through, because that tells the caller that the lock is unchanged.
	 */
	@Override
	public CompletionStage<Boolean> transfer(LeaseRequest request, String successor) {
		CompanionKeysClaim claim = request.companionKeys();
		return (claim != null) ? new FormerKeysRequest(this.store, request, claim).transfer(successor)
				: this.store.transfer(request, successor);
	}

	@Override
	public CompletionStage<LockState> inspect(String key) {
		return staged(() -> this.store.inspect(key)
			.thenCompose((state) -> inspectFormer(key, state).thenApply((formers) -> combine(state, formers))));
	}

	/**
	 * Free the former keys, too. Their holders are read first: once the current key is
	 * free, the next caller may take them.
	 */
	@Override
	public CompletionStage<LockState> forceRelease(String key) {
		return this.store.inspect(key).thenCompose((state) -> inspectFormer(key, state)).thenCompose((formers) -> {
			CompletionStage<LockState> forced = this.store.forceRelease(key);
			for (LockState former : formers) {
				forced = forced.thenCombine(free(former), (before, freed) -> before);
			}
			return forced.thenApply((before) -> {
				checkOwnHolders(before);
				return combine(before, formers);
			});
		}).thenCompose(this::revokeToken);
	}

	/**
	 * Free the former keys of a lock token, and end its use. The lock does not name the
	 * instance that runs code under the token, but the use key does.
	 */
	private CompletionStage<LockState> revokeToken(LockState before) {
		TokenOwner owner = TokenOwner.parse(before.holder());
		if (owner == null) {
			return CompletableFuture.completedStage(before);
		}
		CompletionStage<LockState> use = this.store.forceRelease(owner.useKey());
		for (LeaseRequest key : owner.requests(before.key(), before.remaining().plusMillis(1))) {
			use = use.thenCombine(this.store.release(key), (state, released) -> state);
		}
		return use.thenApply((state) -> {
			StoreListener own = this.listener;
			if (own != null) {
				holders(state).forEach(own::revoked);
			}
			return before;
		});
	}

	/**
	 * Free a former key. A holder of this version releases the key itself when it learns
	 * of its loss, and the next caller may have taken it by then. So its key is released
	 * under its owner ID, and not by force.
	 */
	private CompletionStage<?> free(LockState former) {
		if (!holders(former).allMatch(FormerKeyOwnerIds::hasFormerKeys)) {
			return this.store.forceRelease(former.key());
		}
		return Futures.allOf(holders(former)
			.map((holder) -> this.store.release(new LeaseRequest(former.key(), holder, former.remaining()))));
	}

	/**
	 * Let a holder in this instance release what is left of its lock: its owner ID may
	 * not name all keys, and the store tells this instance only if it listens already.
	 */
	private void checkOwnHolders(LockState before) {
		StoreListener own = this.listener;
		if (own != null) {
			holders(before).filter(FormerKeyOwnerIds::hasFormerKeys).forEach(own::revoked);
		}
	}

	/**
	 * Return the states of the former keys that are held.
	 */
	private CompletionStage<List<LockState>> inspectFormer(String key, LockState current) {
		Stream<String> named = holders(current).flatMap((holder) -> FormerKeyOwnerIds.namedBy(holder).stream());
		Stream<String> formerKeys = Stream.concat(named, remembered(key).stream()).distinct();
		return Futures.collect(formerKeys.map(this.store::inspect))
			.thenApply((states) -> states.stream().filter((state) -> state.holder() != null).toList());
	}

	private static Stream<String> holders(LockState state) {
		return Stream.concat(Stream.ofNullable(state.holder()), state.others().stream());
	}

	private static LockState combine(LockState current, List<LockState> heldFormers) {
		if (heldFormers.isEmpty()) {
			return current;
		}
		if (current.holder() != null) {
			return new LockState(current.key(), current.holder(), current.heldFor(), current.remaining(),
					fencingToken(current, heldFormers), current.waiters(), current.waiting(), current.others());
		}
		LockState former = heldFormers.get(0);
		return new LockState(current.key(), former.holder(), former.heldFor(), former.remaining(),
				former.fencingToken(), former.waiters(), former.waiting(), former.others());
	}

	/**
	 * Return the fencing token of the holder, which uses the tokens of its last former
	 * key.
	 */
	private static long fencingToken(LockState current, List<LockState> heldFormers) {
		return heldFormers.stream()
			.filter((former) -> holders(former).map(FormerKeyOwnerIds::ownerOf)
				.anyMatch((owner) -> owner.equals(current.holder())))
			.reduce(current, (earlier, later) -> later)
			.fencingToken();
	}

	private void remember(String key, List<String> formerKeys) {
		if (key.length() + formerKeys.stream().mapToLong(String::length).sum() > MAX_REMEMBERED_LENGTH) {
			return;
		}
		synchronized (this.remembered) {
			this.remembered.remove(key);
			this.remembered.put(key, formerKeys);
			if (this.remembered.size() > MAX_REMEMBERED) {
				this.remembered.remove(this.remembered.keySet().iterator().next());
			}
		}
	}

	private List<String> remembered(String key) {
		synchronized (this.remembered) {
			return this.remembered.getOrDefault(key, List.of());
		}
	}

	@Override
	public CompletionStage<Void> start(String instance, StoreListener listener) {
		StoreListener translating = new TranslatingListener(listener);
		this.listener = translating;
		return this.store.start(instance, translating);
	}

	@Override
	public void stop() {
		this.listener = null;
		this.store.stop();
	}

	@Override
	public CompletionStage<LockPage> scan(@Nullable String cursor, int size) {
		return this.store.scan(cursor, size);
	}

	@Override
	public CompletionStage<LockPage> scan(@Nullable String cursor, int size, Predicate<String> wanted) {
		return this.store.scan(cursor, size, wanted);
	}

	@Override
	public CompletionStage<AcquireReply> alignFencingTokens(List<LeaseRequest> keys, AcquireReply.Granted last) {
		return this.store.alignFencingTokens(keys, last);
	}

	@Override
	public CompletionStage<Optional<Duration>> timeLeft(String key) {
		return this.store.timeLeft(key);
	}

	@Override
	public @Nullable JobRecordStore jobRecords() {
		return this.store.jobRecords();
	}

	@Override
	public @Nullable NoteStore notes() {
		return this.store.notes();
	}

	@Override
	public CompletionStage<StoreStatus> status() {
		return this.store.status();
	}

	@Override
	public void listen() {
		this.store.listen();
	}

	@Override
	public void verifyListening() {
		this.store.verifyListening();
	}

	@Override
	public String mode() {
		return this.store.mode();
	}

	/**
	 * Turns messages about former keys into messages for the owners of their locks.
	 */
	private static final class TranslatingListener implements StoreListener {

		private final StoreListener engine;

		TranslatingListener(StoreListener engine) {
			this.engine = engine;
		}

		@Override
		public void hinted(String owner) {
			this.engine.hinted(FormerKeyOwnerIds.ownerOf(owner));
		}

		@Override
		public void revoked(String owner) {
			this.engine.revoked(FormerKeyOwnerIds.ownerOf(owner));
		}

		@Override
		public void checkAll() {
			this.engine.checkAll();
		}

		@Override
		public Duration responseTimeout() {
			return this.engine.responseTimeout();
		}

	}

}

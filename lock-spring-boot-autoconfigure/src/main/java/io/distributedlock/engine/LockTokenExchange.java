package io.distributedlock.engine;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.stream.Stream;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.KeySpellings;
import io.distributedlock.LockException;
import io.distributedlock.LockHolder;
import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.LockThreads;
import io.distributedlock.LockToken;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.internal.Futures;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.RenewReply;
import io.distributedlock.store.TokenOwner;
import io.distributedlock.store.TokenUse;
import org.jspecify.annotations.Nullable;

import org.springframework.util.Assert;

/**
 * Turns leases into lock tokens, and lock tokens into leases. Between its uses, a token
 * exists only in the store, as a {@link TokenOwner}. Each {@link TokenUse use} is an
 * ordinary lease to the rest of the engine. All methods block.
 * <p>
 * If the store fails, {@link Retries} repeats a call from its first request. A failed
 * attempt gives its use key back, so that the key cannot expire between two attempts.
 */
final class LockTokenExchange {

	/**
	 * The suffix of the owner ID with which an extension takes the use key, for a few
	 * round trips only. Other uses wait for it, so that a periodic extension never makes
	 * a save fail.
	 */
	private static final String EXTENDING = "-extending";

	private static final long POLL_INTERVAL = Duration.ofMillis(5).toNanos();

	/**
	 * How often to ask for a use key that an action holds. The action may take long, and
	 * the extension or release that waits for it is not urgent.
	 */
	private static final long SLOW_POLL_INTERVAL = Duration.ofMillis(50).toNanos();

	private final EngineServices services;

	private final LockClock clock;

	private final ThreadLeases threadLeases;

	private final TransactionHooks transactionHooks;

	private final BackgroundReleases releases;

	private final LeaseWatch watch;

	private final WaitCoordinator waits;

	private final BiFunction<String, @Nullable Duration, Retries> newRetries;

	LockTokenExchange(EngineServices services, ThreadLeases threadLeases, TransactionHooks transactionHooks,
			BackgroundReleases releases, LeaseWatch watch, WaitCoordinator waits,
			BiFunction<String, @Nullable Duration, Retries> newRetries) {
		this.services = services;
		this.clock = services.clock();
		this.threadLeases = threadLeases;
		this.transactionHooks = transactionHooks;
		this.releases = releases;
		this.watch = watch;
		this.waits = waits;
		this.newRetries = newRetries;
	}

	// A lease becomes a token

	LockToken create(LeaseHandle entry, Duration ttl, @Nullable String label) {
		HeldLease lease = entry.lease();
		LockSpec.checkTtl(ttl);
		refuseToBlock(lease.key());
		entry.ensureHeld();
		String obstacle = obstacle(lease, ttl);
		if (obstacle != null) {
			throw new IllegalStateException(LockException
				.printable("Lock '%s' cannot become a lock token: %s".formatted(lease.key(), obstacle)));
		}
		LockToken token = LockToken.random();
		TokenOwner owner = TokenOwner.of(lease.request(), lease.storedKey(), lease.fencingToken(), token, label);
		boolean ofThisThread = entry.isAttached() && lease.thread() == Thread.currentThread();
		boolean inTransaction = ofThisThread && this.transactionHooks.postponeRelease(() -> {
		});
		Retries retries = this.newRetries.apply(lease.key(), lease.waitTime());
		try {
			if (!retries.repeat(() -> transfer(lease, owner, ttl, retries), () -> isTransferable(lease, ttl))) {
				throw new LockLostException(lease.key(),
						"Lock '%s' was lost before it became a lock token. Acquire it again.".formatted(lease.key()));
			}
			// Release the lease only after the use has begun, so that a failure leaves
			// the thread with a lease that guards its commit
			LeaseHandle use = inTransaction ? begin(specOf(lease), token, false, retries) : null;
			entry.releaseAtOnce();
			if (use != null) {
				// A rollback releases the token, because the caller will then not get it,
				// or must not work with it
				this.transactionHooks.onRollback(useOf(use)::releaseAtEnd);
				use.release();
			}
			return token;
		}
		catch (LockException ex) {
			if (lease.isTransferred()) {
				owner.requests(lease.key(), ttl).forEach(this.releases::releaseUnanswered);
				lease.setTransferred(false);
				this.watch.lose(lease, "it could not be turned into a lock token");
			}
			throw ex;
		}
	}

	private @Nullable String obstacle(HeldLease lease, Duration ttl) {
		long now = this.clock.nanoTime();
		if (TokenUse.of(lease.request()) != null) {
			return "a token holds it already. Extend that token.";
		}
		if (lease.permits() > 1) {
			return "it is shared or has permits. Acquire an exclusive lock.";
		}
		if (lease.hasOtherEntries()) {
			return "an outer call or the transaction holds it, too. Make the token from the outermost lease.";
		}
		if (lease.restOfMinHold(now) > 0) {
			return "the token could release it before its 'minHold' or 'keepFor' is over. Remove that setting.";
		}
		return lease.isExtensibleTo(ttl, now) ? null
				: "the token would outlast its 'maxHold'. Raise that, or give the token a shorter time.";
	}

	private boolean isTransferable(HeldLease lease, Duration ttl) {
		long now = this.clock.nanoTime();
		return lease.isHeld(now) && lease.isExtensibleTo(ttl, now);
	}

	/**
	 * Give the lock to the token.
	 * @return whether the token holds it
	 */
	private boolean transfer(HeldLease lease, TokenOwner owner, Duration ttl, Retries retries) {
		CompletionStage<Boolean> transferred;
		boolean sentBefore = lease.isTransferred();
		lease.forbidPassing();
		lease.setTransferred(true);
		try {
			transferred = this.services.store().transfer(lease.request().withTtl(ttl), owner.text());
		}
		catch (RuntimeException ex) {
			// This attempt has changed nothing, but an earlier one may have
			lease.setTransferred(sentBefore);
			this.watch.loseIfForgotten(lease);
			throw ex;
		}
		// The renewal prolongs the counter key, which shows since when the lock is held
		return await(transferred, retries) && renew(owner.requests(lease.key(), ttl), 0, retries);
	}

	private static LockSpec specOf(HeldLease lease) {
		return LockSpec.of(lease.key()).withName(lease.name()).withTtl(lease.ttl()).withRenew(true);
	}

	// A token is used

	/**
	 * Return the lock that a token holds. If an earlier version has made the token, that
	 * is the stored key alone.
	 */
	LockSpec lockOf(LockSpec spec, LockToken token, Retries retries) {
		LockSpec stored = KeySpellings.asStored(spec);
		if (stored.key().equals(spec.key())) {
			return spec;
		}
		refuseToBlock(spec.key());
		TokenUse own = ownUse(stored, token);
		TokenOwner owner = (own != null) ? own.owner()
				: TokenOwner.parse(retries.repeat(() -> inspect(stored.key(), retries)).holder());
		return (owner != null && owner.isOf(token, stored.key()) && !owner.formerKeys().contains(spec.key())) ? stored
				: spec;
	}

	/**
	 * Return whether the current thread uses a token already.
	 */
	boolean isUsedHere(LockSpec spec, LockToken token) {
		return ownUse(spec, token) != null;
	}

	private @Nullable TokenUse ownUse(LockSpec spec, LockToken token) {
		Assert.notNull(token, "'token' must not be null");
		Assert.isTrue(spec.permits() == 1, "'spec' must be an exclusive lock, as only that can have a lock token");
		HeldLease lease = this.threadLeases.find(spec.key());
		TokenUse use = (lease != null) ? TokenUse.of(lease.request()) : null;
		if (lease == null || use == null || !use.owner().isOf(token, spec.key())) {
			return null;
		}
		if (use.isReleased()) {
			throw invalid(spec.key());
		}
		long now = this.clock.nanoTime();
		if (!lease.isHeld(now)) {
			throw Loss.exception(lease, "was lost while this thread used its lock token.", now);
		}
		return use;
	}

	/**
	 * Begin a use, as a lease of the current thread.
	 * @param waitsForUse whether to wait for the end of another use
	 */
	LeaseHandle begin(LockSpec spec, LockToken token, boolean waitsForUse, Retries retries) {
		refuseToBlock(spec.key());
		Set<String> ownIds = new HashSet<>();
		return retries.repeat(() -> beginOnce(spec, token, waitsForUse, ownIds, retries));
	}

	private LeaseHandle beginOnce(LockSpec wanted, LockToken token, boolean waitsForUse, Set<String> ownIds,
			Retries retries) {
		String key = wanted.key();
		TokenOwner owner = ownerOf(inspect(key, retries), token);
		LockSpec spec = KeySpellings.add(wanted.withMinHold(null),
				owner.formerKeys().stream().filter((other) -> !other.equals(key)).toList());
		Duration ttl = QueueKey.of(spec, this.services.settings()).ttl();
		LeaseRequest useKey = takeUseKey(key, owner, ttl, "", waitsForUse, ownIds, retries);
		LeaseRequest request = useKey;
		try {
			// Read the lock again, because another use may have extended the token before
			// this one got the use key
			long sentAt = this.clock.nanoTime();
			LockState state = inspect(key, retries);
			ownerOf(state, token);
			request = new TokenUse(owner, sentAt + state.remaining().toNanos(), this.clock::nanoTime).request(key,
					useKey.owner(), ttl);
			if (!renew(List.of(request), 0, retries)) {
				throw invalid(key);
			}
			return this.waits.adopt(spec, request, owner.fencingToken(), retries.startedAt(), sentAt);
		}
		catch (RuntimeException ex) {
			this.releases.release(request);
			throw ex;
		}
	}

	void extend(LockSpec wanted, LockToken token, Duration ttl) {
		Retries retries = this.newRetries.apply(wanted.key(), wanted.waitTime());
		LockSpec spec = lockOf(wanted, token, retries);
		String key = spec.key();
		LockSpec.checkTtl(ttl);
		refuseToBlock(key);
		QueueKey options = QueueKey.of(spec, this.services.settings());
		Duration maxHold = options.maxHold();
		Assert.isTrue(maxHold == null || ttl.compareTo(maxHold) <= 0,
				() -> "'ttl' must not be longer than 'maxHold' (%s) but is %s".formatted(maxHold, ttl));
		Set<String> ownIds = new HashSet<>();
		retries.repeat(() -> {
			extendOnce(spec, token, ttl, options.ttl(), ownIds, retries);
			return true;
		});
	}

	private void extendOnce(LockSpec spec, LockToken token, Duration ttl, Duration useTtl, Set<String> ownIds,
			Retries retries) {
		String key = spec.key();
		HeldLease lease = this.threadLeases.find(key);
		TokenUse own = ownUse(spec, token);
		if (lease != null && own != null) {
			long end = this.clock.nanoTime() + ttl.toNanos();
			LeaseRequest use = lease.request();
			extend(key, own.owner(), new LeaseRequest(own.owner().useKey(), use.owner(), use.ttl()), ttl, retries);
			own.extendedTo(end);
			return;
		}
		TokenOwner owner = ownerOf(inspect(key, retries), token);
		// Wait for a running use. A refusal would make a client that extends during its
		// own save believe that it has lost the lock
		LeaseRequest useKey = takeUseKey(key, owner, useTtl, EXTENDING, true, ownIds, retries);
		try {
			extend(key, owner, useKey, ttl, retries);
		}
		finally {
			this.releases.release(useKey);
		}
	}

	private void extend(String key, TokenOwner owner, LeaseRequest useKey, Duration ttl, Retries retries) {
		List<LeaseRequest> locks = owner.requests(key, ttl);
		// The use key is renewed only so that a quorum knows which nodes count. Its loss
		// does not make the token invalid
		if (!renew(Stream.concat(Stream.of(useKey), locks.stream()).toList(), 1, retries)) {
			throw invalid(key);
		}
		await(this.services.store().awaitReplicas(locks), retries);
	}

	ReleaseOutcome release(LockSpec wanted, LockToken token) {
		Retries retries = this.newRetries.apply(wanted.key(), wanted.waitTime());
		LockSpec spec = lockOf(wanted, token, retries);
		TokenUse own = ownUse(spec, token);
		if (own != null) {
			own.releaseAtEnd();
			return ReleaseOutcome.STILL_HELD;
		}
		// Wait for a running use, because a client that leaves during its own save cannot
		// repeat the release
		LeaseHandle use = begin(spec, token, true, retries);
		useOf(use).releaseAtEnd();
		return use.release();
	}

	private static TokenUse useOf(LeaseHandle entry) {
		return Objects.requireNonNull(TokenUse.of(entry.lease().request()));
	}

	private static TokenOwner ownerOf(LockState state, LockToken token) {
		TokenOwner owner = TokenOwner.parse(state.holder());
		if (owner == null || !owner.isOf(token, state.key())) {
			throw invalid(state.key());
		}
		return owner;
	}

	private static InvalidLockTokenException invalid(String key) {
		return new InvalidLockTokenException(("The lock token does not hold lock '%s': it has expired, was released, "
				+ "revoked or altered, or belongs to another lock. Acquire the lock again, and read the data again.")
			.formatted(key));
	}

	/**
	 * Acquire the token's use key, which keeps other uses of the token out.
	 * <p>
	 * Each attempt has an owner ID of its own. So neither a failed request that arrives
	 * late nor its release can touch the key of a later attempt.
	 * @param waitsForUse whether to wait for a use that is more than an extension
	 * @param ownIds the owner IDs of the attempts of this call so far
	 */
	private LeaseRequest takeUseKey(String key, TokenOwner owner, Duration ttl, String purpose, boolean waitsForUse,
			Set<String> ownIds, Retries retries) {
		LeaseRequest request = new LeaseRequest(owner.useKey(), this.services.ownerIds().next() + purpose, ttl);
		ownIds.add(request.owner());
		long startedAt = this.clock.nanoTime();
		try {
			while (true) {
				AcquireReply reply = await(this.services.store().acquire(request, false), retries);
				if (!(reply instanceof AcquireReply.Busy busy)) {
					Assert.state(reply instanceof AcquireReply.Granted, "A failed request must fail its stage");
					return request;
				}
				if (ownIds.contains(busy.holder()) && !busy.holder().equals(request.owner())) {
					throw unavailable(key, "the store has not yet released an earlier request of this call", null);
				}
				// The wait is also brief if a quorum names this owner as the holder,
				// which it does if it has granted an earlier request
				boolean brief = busy.holder().endsWith(EXTENDING) || busy.holder().equals(request.owner());
				long now = this.clock.nanoTime();
				if ((!waitsForUse || retries.timeLeft() <= 0) && (!brief
						|| now - startedAt > retries.timeout(this.services.settings().responseTimeout()).toNanos())) {
					throw inUse(key, owner, busy, Duration.ofNanos(now - retries.startedAt()));
				}
				LockSupport.parkNanos(brief ? POLL_INTERVAL : SLOW_POLL_INTERVAL);
				if (Thread.currentThread().isInterrupted()) {
					throw new LockInterruptedException(key);
				}
			}
		}
		catch (LockStoreUnavailableException ex) {
			this.releases.releaseUnanswered(request);
			throw ex;
		}
		catch (RuntimeException ex) {
			this.releases.release(request);
			throw ex;
		}
	}

	private static LockNotAcquiredException inUse(String key, TokenOwner owner, AcquireReply.Busy busy,
			Duration waited) {
		LockHolder user = OwnerIds.describe(busy.holder(), busy.heldFor());
		return LockNotAcquiredException.refused(key, waited, "another call uses its lock token", (user != null)
				? new LockHolder(user.application(), user.host(), user.pid(), user.since(), owner.label()) : null, null,
				List.of());
	}

	// The store is asked

	private LockState inspect(String key, Retries retries) {
		return await(this.services.store().inspect(key), retries);
	}

	/**
	 * Renew leases. If the result is unknown, try once more: a node of a quorum that has
	 * missed the use key gets it with the first renewal, and counts in the second.
	 * @param ignored how many of the first replies do not matter
	 */
	private boolean renew(List<LeaseRequest> requests, int ignored, Retries retries) {
		for (int attempt = 0; attempt < 2; attempt++) {
			List<RenewReply> replies = await(this.services.store().renew(requests), retries);
			RenewReply reply = RenewReply.ofAll(replies.subList(ignored, replies.size()));
			if (reply != RenewReply.UNKNOWN) {
				return reply == RenewReply.RENEWED;
			}
		}
		throw unavailable(retries.key(), "the store cannot tell who holds the lock", null);
	}

	private <T> T await(CompletionStage<T> reply, Retries retries) {
		String key = retries.key();
		Duration timeout = retries.timeout(this.services.settings().responseTimeout());
		return Futures.await(reply, timeout, (interrupt) -> new LockInterruptedException(key), (failure) -> {
			if (failure instanceof TimeoutException) {
				return unavailable(key, "the store gave no reply within " + timeout, null);
			}
			Throwable cause = Futures.unwrapAll(failure);
			if (cause instanceof LockStoreUnavailableException) {
				return unavailable(key, Futures.reason(cause), cause);
			}
			return new LockStoreException(
					"The store has refused the lock token of '%s': %s".formatted(key, Futures.reason(cause)), cause);
		});
	}

	private static LockStoreUnavailableException unavailable(String key, String reason, @Nullable Throwable cause) {
		return new LockStoreUnavailableException(
				"The lock token of '%s' was not confirmed: %s. Try again later.".formatted(key, Futures.clause(reason)),
				cause);
	}

	private static void refuseToBlock(String key) {
		LockThreads.refuseToBlock(key, "Work with the lock token on another thread.");
	}

}

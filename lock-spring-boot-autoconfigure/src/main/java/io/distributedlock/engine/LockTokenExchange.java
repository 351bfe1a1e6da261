package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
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

	LockTokenExchange(EngineServices services, ThreadLeases threadLeases, TransactionHooks transactionHooks,
			BackgroundReleases releases, LeaseWatch watch, WaitCoordinator waits) {
		this.services = services;
		this.clock = services.clock();
		this.threadLeases = threadLeases;
		this.transactionHooks = transactionHooks;
		this.releases = releases;
		this.watch = watch;
		this.waits = waits;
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
		try {
			transfer(lease, owner, ttl);
			// Release the lease only after the use has begun, so that a failure leaves
			// the thread with a lease that guards its commit
			LeaseHandle use = inTransaction ? begin(specOf(lease), token) : null;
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

	private void transfer(HeldLease lease, TokenOwner owner, Duration ttl) {
		CompletionStage<Boolean> transferred;
		lease.forbidPassing();
		lease.setTransferred(true);
		try {
			transferred = this.services.store().transfer(lease.request().withTtl(ttl), owner.text());
		}
		catch (RuntimeException ex) {
			// The store has refused before it changed anything
			lease.setTransferred(false);
			this.watch.loseIfForgotten(lease);
			throw ex;
		}
		// The renewal prolongs the counter key, which shows since when the lock is held
		if (!await(lease.key(), transferred) || !renew(lease.key(), owner.requests(lease.key(), ttl))) {
			throw new LockLostException(lease.key(),
					"Lock '%s' was lost before it became a lock token. Acquire it again.".formatted(lease.key()));
		}
	}

	private static LockSpec specOf(HeldLease lease) {
		return LockSpec.of(lease.key()).withName(lease.name()).withTtl(lease.ttl()).withRenew(true);
	}

	// A token is used

	/**
	 * Return the lock that a token holds. If an earlier version has made the token, that
	 * is the stored key alone.
	 */
	LockSpec lockOf(LockSpec spec, LockToken token) {
		LockSpec stored = KeySpellings.asStored(spec);
		if (stored.key().equals(spec.key())) {
			return spec;
		}
		refuseToBlock(spec.key());
		TokenUse own = ownUse(stored, token);
		TokenOwner owner = (own != null) ? own.owner()
				: TokenOwner.parse(await(spec.key(), this.services.store().inspect(stored.key())).holder());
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
	 */
	LeaseHandle begin(LockSpec spec, LockToken token) {
		return begin(spec, token, Duration.ZERO);
	}

	private LeaseHandle begin(LockSpec wanted, LockToken token, Duration waitTime) {
		String key = wanted.key();
		refuseToBlock(key);
		long startedAt = this.clock.nanoTime();
		TokenOwner owner = ownerOf(await(key, this.services.store().inspect(key)), token);
		LockSpec spec = KeySpellings.add(wanted.withMinHold(null),
				owner.formerKeys().stream().filter((other) -> !other.equals(key)).toList());
		Duration ttl = QueueKey.of(spec, this.services.settings()).ttl();
		LeaseRequest useKey = takeUseKey(key, owner, ttl, "", waitTime);
		LeaseRequest request = useKey;
		try {
			// Read the lock again, because another use may have extended the token before
			// this one got the use key
			long sentAt = this.clock.nanoTime();
			LockState state = await(key, this.services.store().inspect(key));
			ownerOf(state, token);
			request = new TokenUse(owner, sentAt + state.remaining().toNanos(), this.clock::nanoTime).request(key,
					useKey.owner(), ttl);
			if (!renew(key, List.of(request))) {
				throw invalid(key);
			}
			return this.waits.adopt(spec, request, owner.fencingToken(), startedAt, sentAt);
		}
		catch (RuntimeException ex) {
			this.releases.release(request);
			throw ex;
		}
	}

	void extend(LockSpec wanted, LockToken token, Duration ttl) {
		LockSpec spec = lockOf(wanted, token);
		String key = spec.key();
		LockSpec.checkTtl(ttl);
		refuseToBlock(key);
		QueueKey options = QueueKey.of(spec, this.services.settings());
		Duration maxHold = options.maxHold();
		Assert.isTrue(maxHold == null || ttl.compareTo(maxHold) <= 0,
				() -> "'ttl' must not be longer than 'maxHold' (%s) but is %s".formatted(maxHold, ttl));
		HeldLease lease = this.threadLeases.find(key);
		TokenUse own = ownUse(spec, token);
		if (lease != null && own != null) {
			long end = this.clock.nanoTime() + ttl.toNanos();
			LeaseRequest use = lease.request();
			extend(key, own.owner(), new LeaseRequest(own.owner().useKey(), use.owner(), use.ttl()), ttl);
			own.extendedTo(end);
			return;
		}
		TokenOwner owner = ownerOf(await(key, this.services.store().inspect(key)), token);
		// Wait for a running use. A refusal would make a client that extends during its
		// own save believe that it has lost the lock
		LeaseRequest useKey = takeUseKey(key, owner, options.ttl(), EXTENDING, waitTime(spec));
		try {
			extend(key, owner, useKey, ttl);
		}
		finally {
			this.releases.release(useKey);
		}
	}

	private void extend(String key, TokenOwner owner, LeaseRequest useKey, Duration ttl) {
		// The use key is renewed only so that a quorum knows which nodes count. Its loss
		// does not make the token invalid
		if (!renew(key, Stream.concat(Stream.of(useKey), owner.requests(key, ttl).stream()).toList(), 1)) {
			throw invalid(key);
		}
	}

	ReleaseOutcome release(LockSpec wanted, LockToken token) {
		LockSpec spec = lockOf(wanted, token);
		TokenUse own = ownUse(spec, token);
		if (own != null) {
			own.releaseAtEnd();
			return ReleaseOutcome.STILL_HELD;
		}
		// Wait for a running use, because a client that leaves during its own save cannot
		// repeat the release
		LeaseHandle use = begin(spec, token, waitTime(spec));
		useOf(use).releaseAtEnd();
		return use.release();
	}

	private Duration waitTime(LockSpec spec) {
		return Objects.requireNonNullElse(spec.waitTime(), this.services.settings().waitTime());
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
	 * @param waitTime how long to wait for a use that is more than an extension
	 */
	private LeaseRequest takeUseKey(String key, TokenOwner owner, Duration ttl, String purpose, Duration waitTime) {
		LeaseRequest request = new LeaseRequest(owner.useKey(), this.services.ownerIds().next() + purpose, ttl);
		long startedAt = this.clock.nanoTime();
		try {
			while (true) {
				AcquireReply reply = await(key, this.services.store().acquire(request, false));
				if (!(reply instanceof AcquireReply.Busy busy)) {
					Assert.state(reply instanceof AcquireReply.Granted, "A failed request must fail its stage");
					return request;
				}
				Duration waited = Duration.ofNanos(this.clock.nanoTime() - startedAt);
				// The wait is also brief if a quorum names this owner as the holder,
				// which it does if it has granted an earlier request
				boolean brief = busy.holder().endsWith(EXTENDING) || busy.holder().equals(request.owner());
				if (waited.compareTo(waitTime) >= 0
						&& (!brief || waited.compareTo(this.services.settings().responseTimeout()) > 0)) {
					throw inUse(key, owner, busy, waited);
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

	private boolean renew(String key, List<LeaseRequest> requests) {
		return renew(key, requests, 0);
	}

	/**
	 * Renew leases. If the result is unknown, try once more: a node of a quorum that has
	 * missed the use key gets it with the first renewal, and counts in the second.
	 * @param ignored how many of the first replies do not matter
	 */
	private boolean renew(String key, List<LeaseRequest> requests, int ignored) {
		for (int attempt = 0; attempt < 2; attempt++) {
			List<RenewReply> replies = await(key, this.services.store().renew(requests));
			RenewReply reply = RenewReply.ofAll(replies.subList(ignored, replies.size()));
			if (reply != RenewReply.UNKNOWN) {
				return reply == RenewReply.RENEWED;
			}
		}
		throw unavailable(key, "the store cannot tell who holds the lock", null);
	}

	private <T> T await(String key, CompletionStage<T> reply) {
		Duration timeout = this.services.settings().responseTimeout();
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
				"The lock token of '%s' was not confirmed: %s. Try again later.".formatted(key, reason), cause);
	}

	private static void refuseToBlock(String key) {
		LockThreads.refuseToBlock(key, "Work with the lock token on another thread.");
	}

}

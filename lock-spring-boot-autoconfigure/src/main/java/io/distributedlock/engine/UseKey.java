package io.distributedlock.engine;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

import io.distributedlock.LockHolder;
import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.TokenOwner;

import org.springframework.util.Assert;

/**
 * Takes the use key of a lock token for one call. That key keeps other uses of the token
 * out.
 * <p>
 * Each attempt has an owner ID of its own. So neither a failed request that arrives late
 * nor its release can touch the key of a later attempt.
 */
final class UseKey {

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

	private final TokenRequests requests;

	private final BackgroundReleases releases;

	private final Purpose purpose;

	private final Retries retries;

	private final Set<String> earlierAttempts = new HashSet<>();

	UseKey(EngineServices services, TokenRequests requests, BackgroundReleases releases, Purpose purpose,
			Retries retries) {
		this.services = services;
		this.requests = requests;
		this.releases = releases;
		this.purpose = purpose;
		this.retries = retries;
	}

	/**
	 * Make an attempt.
	 * @param key the key of the lock
	 * @return the granted request, which the caller must release
	 */
	LeaseRequest take(String key, TokenOwner owner, Duration ttl) {
		String id = this.services.ownerIds().next() + ((this.purpose == Purpose.EXTENSION) ? EXTENDING : "");
		LeaseRequest request = new LeaseRequest(owner.useKey(), id, ttl);
		try {
			pollUntilGranted(key, owner, request);
			return request;
		}
		catch (LockStoreUnavailableException ex) {
			this.releases.releaseUnanswered(request);
			throw ex;
		}
		catch (RuntimeException | Error ex) {
			this.releases.release(request);
			throw ex;
		}
		finally {
			this.earlierAttempts.add(id);
		}
	}

	private void pollUntilGranted(String key, TokenOwner owner, LeaseRequest request) {
		long startedAt = this.services.clock().nanoTime();
		while (true) {
			AcquireReply reply = this.requests.await(this.services.store().acquire(request, false), this.retries);
			if (!(reply instanceof AcquireReply.Busy busy)) {
				Assert.state(reply instanceof AcquireReply.Granted, "A failed request must fail its stage");
				return;
			}
			if (this.earlierAttempts.contains(busy.holder())) {
				throw TokenRequests.unavailable(key, "the store has not yet released an earlier request of this call",
						null);
			}
			// The wait is also brief if a quorum names this owner as the holder, which it
			// does if it has granted an earlier request
			boolean brief = busy.holder().endsWith(EXTENDING) || busy.holder().equals(request.owner());
			long now = this.services.clock().nanoTime();
			boolean waitsBriefly = brief && now - startedAt <= this.retries.timeout().toNanos();
			if (!waitsBriefly && !waitsForAnyUse()) {
				throw inUse(key, owner, busy, Duration.ofNanos(now - this.retries.startedAt()));
			}
			LockSupport.parkNanos(brief ? POLL_INTERVAL : SLOW_POLL_INTERVAL);
			if (Thread.currentThread().isInterrupted()) {
				throw new LockInterruptedException(key);
			}
		}
	}

	private boolean waitsForAnyUse() {
		return this.purpose != Purpose.ACTION && this.retries.timeLeft() > 0;
	}

	private static LockNotAcquiredException inUse(String key, TokenOwner owner, AcquireReply.Busy busy,
			Duration waited) {
		LockHolder user = OwnerIds.describe(busy.holder(), busy.heldFor());
		return LockNotAcquiredException.refused(key, waited, "another call uses its lock token", (user != null)
				? new LockHolder(user.application(), user.host(), user.pid(), user.since(), owner.label()) : null, null,
				List.of());
	}

	/**
	 * What a call needs the use key for.
	 */
	enum Purpose {

		/**
		 * Code of the application, which is refused while another action runs.
		 */
		ACTION,

		/**
		 * Waits for a running action. A refusal would make a client that extends during
		 * its own save believe that it has lost the lock.
		 */
		EXTENSION,

		/**
		 * Waits for a running action, because a client that leaves during its own save
		 * cannot repeat the release.
		 */
		RELEASE

	}

}

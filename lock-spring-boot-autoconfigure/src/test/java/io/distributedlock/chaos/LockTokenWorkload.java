package io.distributedlock.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.Callable;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockToken;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.chaos.Event.Kind;

/**
 * Makes, uses, extends and releases lock tokens for locks that other callers want, too.
 * The clients share the latest lock token through a file, and go on trying it after it
 * has ended.
 */
final class LockTokenWorkload {

	/**
	 * The time of a lock token and of each extension.
	 */
	static final Duration LIFETIME = Campaign.TTL;

	private static final Duration WAIT_TIME = Duration.ofMillis(300);

	/**
	 * The wait time, and the time limits of up to five requests.
	 */
	private static final Duration BOUND = Duration.ofSeconds(10);

	private final LockOperations locks;

	private final HistoryWriter history;

	private final HoldRecorder holds;

	private final HoldRecorder uses;

	private final Path latest;

	LockTokenWorkload(LockOperations locks, HistoryWriter history, Path directory) {
		this.locks = locks;
		this.history = history;
		this.holds = new HoldRecorder(history, HistoryWriter.HOLD);
		this.uses = new HoldRecorder(history, HistoryWriter.USE);
		this.latest = directory.resolve("lock-token");
	}

	void call(Random random) throws Exception {
		if (random.nextInt(4) == 0 || Files.notExists(this.latest)) {
			edit(random);
		}
		else {
			useOrExtend(Ticket.parse(Files.readString(this.latest)), random);
		}
	}

	/**
	 * Make a lock token and work with it. A few are left to expire.
	 */
	private void edit(Random random) throws Exception {
		boolean joined = random.nextBoolean();
		Ticket[] made = new Ticket[1];
		record("make", () -> made[0] = make(joined));
		Ticket ticket = made[0];
		if (ticket == null) {
			return;
		}
		publish(ticket);
		for (int i = random.nextInt(4); i > 0; i--) {
			useOrExtend(ticket, random);
		}
		if (random.nextInt(20) > 0) {
			record("release", ticket, (asked) -> release(ticket, asked));
		}
	}

	private Ticket make(boolean joined) throws InterruptedException {
		LockSpec spec = Ticket.lock(joined);
		long asked = System.nanoTime();
		try (LockLease lease = this.locks.acquire(spec)) {
			this.holds.hold(spec, lease, asked, Duration.ZERO);
			long begin = System.nanoTime();
			Ticket ticket = new Ticket(joined, lease.fencingToken(), lease.toLockToken(LIFETIME));
			this.history.event(Kind.MADE, ticket.subject(), begin, System.nanoTime());
			return ticket;
		}
	}

	private void publish(Ticket ticket) throws IOException {
		Path file = Files.createTempFile(this.latest.getParent(), "lock-token", null);
		Files.move(Files.writeString(file, ticket.text()), this.latest, StandardCopyOption.ATOMIC_MOVE);
	}

	private void useOrExtend(Ticket ticket, Random random) throws Exception {
		if (random.nextInt(4) == 0) {
			record("extend", ticket, (asked) -> {
				this.locks.extend(ticket.lock(), ticket.token(), LIFETIME);
				this.history.event(Kind.EXTENDED, ticket.subject(), asked, System.nanoTime());
			});
			return;
		}
		// A few uses outlast the lock token
		Duration time = Duration.ofMillis((random.nextInt(100) > 0) ? random.nextInt(20) : 1200);
		record("use", ticket, (asked) -> use(ticket, asked, time));
	}

	private void use(Ticket ticket, long asked, Duration time) throws InterruptedException {
		try {
			this.locks.execute(ticket.lock(), ticket.token(), (lease) -> {
				this.history.event(Kind.OPENED, ticket.subject(), asked, System.nanoTime());
				this.uses.hold(ticket.lock(), lease, asked, time);
				return null;
			});
		}
		catch (LockStoreException | LockLostException ex) {
			this.history.event(Kind.OPENED, ticket.subject(), asked, System.nanoTime());
			throw ex;
		}
	}

	private void release(Ticket ticket, long asked) {
		this.history.event(Kind.RELEASING, ticket.subject(), asked, asked);
		if (this.locks.release(ticket.lock(), ticket.token()) == ReleaseOutcome.RELEASED) {
			this.history.event(Kind.RELEASED, ticket.subject(), asked, System.nanoTime());
		}
	}

	private void record(String what, Ticket ticket, Step step) throws Exception {
		record(what, () -> {
			long asked = System.nanoTime();
			try {
				step.run(asked);
				return null;
			}
			catch (InvalidLockTokenException ex) {
				this.history.event(Kind.INVALID, ticket.subject(), asked, System.nanoTime());
				throw ex;
			}
		});
	}

	private void record(String what, Callable<?> call) throws Exception {
		long asked = System.nanoTime();
		String outcome = "done";
		try {
			call.call();
		}
		catch (InvalidLockTokenException | LockNotAcquiredException | LockLostException | LockStoreException ex) {
			outcome = ex.getClass().getSimpleName();
		}
		this.history.wait("lock-token-%s-%s".formatted(what, outcome), asked, System.nanoTime(), BOUND);
	}

	/**
	 * A call with a lock token.
	 */
	private interface Step {

		void run(long asked) throws InterruptedException;

	}

	/**
	 * A lock token, and what a client must know to use it.
	 *
	 * @param joined whether its lock has a joined key
	 * @param fencingToken the fencing token of the lease from which it was made
	 * @param token the lock token
	 */
	private record Ticket(boolean joined, long fencingToken, LockToken token) {

		static Ticket parse(String text) {
			String[] words = text.split(" ");
			return new Ticket(Boolean.parseBoolean(words[0]), Long.parseLong(words[1]), LockToken.parse(words[2]));
		}

		static LockSpec lock(boolean joined) {
			return (joined ? ChaosClient.JOINED : LockSpec.of(ChaosClient.hotKey(0))).withWaitTime(WAIT_TIME);
		}

		LockSpec lock() {
			return lock(this.joined);
		}

		String subject() {
			return LockTokenChecker.subject(lock().key(), this.fencingToken);
		}

		String text() {
			return "%s %d %s".formatted(this.joined, this.fencingToken, this.token.text());
		}

	}

}

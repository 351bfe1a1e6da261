package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

import io.distributedlock.internal.Sweep;

/**
 * Repeats the check of leases until the store says whether they are still held. After a
 * restart, Redis accepts subscriptions while it loads its data, so the check that follows
 * a reconnection can fail just when locks have been lost.
 * <p>
 * While the store does not answer, it gets only one batch in each interval, however many
 * leases are held.
 */
final class UnansweredChecks {

	private static final long INTERVAL = Duration.ofMillis(500).toNanos();

	private final Set<HeldLease> leases = new LinkedHashSet<>();

	private final Function<List<HeldLease>, CompletionStage<List<HeldLease>>> check;

	private final LockClock clock;

	private final Sweep sweep;

	/**
	 * Create an empty set of checks.
	 * @param check checks a batch of leases, and returns those without an answer
	 */
	UnansweredChecks(EngineServices services, Function<List<HeldLease>, CompletionStage<List<HeldLease>>> check) {
		this.check = check;
		this.clock = services.clock();
		this.sweep = new Sweep(services.timer(), this.clock::nanoTime, this::checkOneBatch);
	}

	/**
	 * Check leases now, and later again if the store does not answer.
	 */
	void check(List<HeldLease> all) {
		LeaseWatch.forEachBatch(all, (batch) -> this.check.apply(batch).thenAccept(this::add));
	}

	private void checkOneBatch() {
		List<HeldLease> batch = take(LeaseWatch.BATCH_SIZE);
		if (!batch.isEmpty()) {
			this.check.apply(batch).thenAccept((unanswered) -> {
				if (unanswered.size() < batch.size()) {
					check(take(Integer.MAX_VALUE));
				}
				add(unanswered);
			});
		}
	}

	private void add(List<HeldLease> unanswered) {
		if (!unanswered.isEmpty()) {
			synchronized (this.leases) {
				this.leases.addAll(unanswered);
			}
			this.sweep.by(this.clock.nanoTime() + INTERVAL);
		}
	}

	private List<HeldLease> take(int most) {
		List<HeldLease> taken = new ArrayList<>();
		synchronized (this.leases) {
			for (Iterator<HeldLease> each = this.leases.iterator(); each.hasNext() && taken.size() < most;) {
				HeldLease lease = each.next().latest();
				each.remove();
				if (!lease.hasEnded()) {
					taken.add(lease);
				}
			}
		}
		return taken;
	}

}

package io.distributedlock.chaos;

import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.chaos.Event.Kind;
import io.distributedlock.engine.LockHold;
import io.distributedlock.engine.LockListener;
import org.slf4j.LoggerFactory;

/**
 * Pays orders with {@code onceFor}. The clock chooses the order, so all clients try to
 * pay the same one.
 */
final class OnceWorkload {

	/**
	 * The {@code onceFor} period, which is the longest that Redlock allows here.
	 */
	static final Duration PERIOD = Duration.ofSeconds(2);

	private static final long TIME_OF_AN_ORDER = Duration.ofMillis(300).toNanos();

	/**
	 * The wait time, and the time limits for reading the mark, writing it and releasing.
	 */
	private static final Duration BOUND = Duration.ofSeconds(6);

	private final Orders orders;

	private final HistoryWriter history;

	private final HoldRecorder holds;

	private final Map<String, Payment> successes;

	OnceWorkload(Orders orders, Releases releases, HistoryWriter history) {
		this.successes = releases.successes;
		this.orders = orders;
		this.history = history;
		this.holds = new HoldRecorder(history, HistoryWriter.HOLD);
		watchWarnings();
	}

	/**
	 * Only the log says that a mark was given up. Repeated warnings have the level
	 * "debug".
	 */
	private void watchWarnings() {
		AppenderBase<ILoggingEvent> watch = new AppenderBase<>() {

			@Override
			protected void append(ILoggingEvent event) {
				OnceWorkload.this.successes.values().forEach((payment) -> payment.warned(event.getFormattedMessage()));
			}

		};
		watch.start();
		Logger logger = (Logger) LoggerFactory.getLogger("io.distributedlock.once");
		logger.setLevel(Level.DEBUG);
		logger.setAdditive(false);
		logger.addAppender(watch);
	}

	void pay(Random random) throws Exception {
		Payment payment = new Payment(random.nextBoolean(), Duration.ofMillis(random.nextInt(30)));
		String outcome = outcomeOf(payment);
		this.history.wait("once-" + outcome, payment.asked, System.nanoTime(), BOUND);
	}

	private String outcomeOf(Payment payment) throws Exception {
		try {
			this.orders.pay(payment.order, payment);
			return "succeeded";
		}
		catch (DuplicateCallException ex) {
			this.history.event(Kind.DUPLICATE, payment.order, payment.asked, System.nanoTime());
			return "duplicate";
		}
		catch (Declined | LockNotAcquiredException | LockLostException | LockStoreException ex) {
			return ex.getClass().getSimpleName();
		}
	}

	/**
	 * The bean with the locked method.
	 */
	static class Orders {

		@DistributedLock(name = "order", key = "#order", onceFor = "2s", waitTime = "500ms")
		long pay(String order, Callable<Long> payment) throws Exception {
			return payment.call();
		}

	}

	/**
	 * Learns how the lease of a success ends, which may be long after its call has
	 * returned.
	 */
	static class Releases implements LockListener {

		/**
		 * The successes whose leases have not ended, by key and fencing token.
		 */
		private final Map<String, Payment> successes = new ConcurrentHashMap<>();

		@Override
		public void released(LockHold hold, ReleaseOutcome outcome, Duration held) {
			Payment payment = this.successes.remove(hold.key() + "#" + hold.fencingToken());
			if (payment != null) {
				payment.released();
			}
		}

		@Override
		public void lost(LockHold hold, String reason, Duration held) {
			this.successes.remove(hold.key() + "#" + hold.fencingToken());
		}

	}

	/**
	 * The work under the lock, which returns the time of its success.
	 */
	private final class Payment implements Callable<Long> {

		private final long asked = System.nanoTime();

		private final String order = Long.toString(this.asked / TIME_OF_AN_ORDER);

		private final boolean declined;

		private final Duration time;

		private volatile long succeeded;

		private volatile boolean givenUp;

		Payment(boolean declined, Duration time) {
			this.declined = declined;
			this.time = time;
		}

		@Override
		public Long call() throws InterruptedException {
			long begin = System.nanoTime();
			LockLease lease = LockLease.ensureCurrent();
			OnceWorkload.this.history.event(Kind.RAN, this.order, this.asked, begin);
			OnceWorkload.this.holds.hold(LockSpec.of(lease.key()), lease, this.asked, this.time);
			if (this.declined) {
				throw new Declined();
			}
			long end = System.nanoTime();
			this.succeeded = end;
			if (lease.isHeld()) {
				OnceWorkload.this.successes.put(lease.key() + "#" + lease.fencingToken(), this);
			}
			OnceWorkload.this.history.event(Kind.SUCCEEDED, this.order, this.asked, end);
			return end;
		}

		/**
		 * A warning is no excuse before a whole time to live has passed.
		 */
		void warned(String message) {
			if (message.contains("'order::%s'".formatted(this.order))
					&& System.nanoTime() - this.succeeded >= Campaign.TTL.toNanos()) {
				this.givenUp = true;
			}
		}

		void released() {
			if (!this.givenUp) {
				OnceWorkload.this.history.event(Kind.MARKED, this.order, this.asked, this.succeeded);
			}
		}

	}

	/**
	 * A failure after which the order may be paid again.
	 */
	private static final class Declined extends RuntimeException {

	}

}

package io.distributedlock.chaos;

import java.time.Duration;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;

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
import io.distributedlock.chaos.Event.Kind;
import org.slf4j.LoggerFactory;

/**
 * Pays orders with {@code onceFor}. The clock chooses the order, so all clients try to
 * pay the same one.
 */
final class OnceCalls {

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

	private final AtomicLong warnings = new AtomicLong();

	OnceCalls(Orders orders, HistoryWriter history) {
		this.orders = orders;
		this.history = history;
		this.holds = new HoldRecorder(history, HistoryWriter.HOLD);
		countWarnings();
	}

	/**
	 * Only the log says that a mark could not be stored. Repeated warnings have the level
	 * "debug".
	 */
	private void countWarnings() {
		AppenderBase<ILoggingEvent> counter = new AppenderBase<>() {

			@Override
			protected void append(ILoggingEvent event) {
				OnceCalls.this.warnings.incrementAndGet();
			}

		};
		counter.start();
		Logger logger = (Logger) LoggerFactory.getLogger("io.distributedlock.once");
		logger.setLevel(Level.DEBUG);
		logger.setAdditive(false);
		logger.addAppender(counter);
	}

	void pay(Random random) throws Exception {
		Payment payment = new Payment(random.nextBoolean(), Duration.ofMillis(random.nextInt(30)));
		String outcome = outcomeOf(payment);
		this.history.wait("once-" + outcome, payment.asked, System.nanoTime(), BOUND);
	}

	private String outcomeOf(Payment payment) throws Exception {
		long warnings = this.warnings.get();
		try {
			long succeeded = this.orders.pay(payment.order, payment);
			if (System.nanoTime() - payment.leaseEnd >= 0 || this.warnings.get() != warnings) {
				return "succeeded-in-doubt";
			}
			this.history.event(Kind.MARKED, payment.order, payment.asked, succeeded);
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
	 * The work under the lock, which returns the time of its success.
	 */
	private final class Payment implements Callable<Long> {

		private final long asked = System.nanoTime();

		private final String order = Long.toString(this.asked / TIME_OF_AN_ORDER);

		private final boolean declined;

		private final Duration time;

		private long leaseEnd;

		Payment(boolean declined, Duration time) {
			this.declined = declined;
			this.time = time;
		}

		@Override
		public Long call() throws InterruptedException {
			long begin = System.nanoTime();
			LockLease lease = LockLease.ensureCurrent();
			OnceCalls.this.history.event(Kind.RAN, this.order, this.asked, begin);
			OnceCalls.this.holds.hold(LockSpec.of(lease.key()), lease, this.asked, this.time);
			if (this.declined) {
				throw new Declined();
			}
			long end = System.nanoTime();
			this.leaseEnd = end + lease.remainingValidity().toNanos();
			OnceCalls.this.history.event(Kind.SUCCEEDED, this.order, this.asked, end);
			return end;
		}

	}

	/**
	 * A failure after which the order may be paid again.
	 */
	private static final class Declined extends RuntimeException {

	}

}

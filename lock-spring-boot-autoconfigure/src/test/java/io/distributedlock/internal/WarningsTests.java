package io.distributedlock.internal;

import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

import org.apache.commons.logging.Log;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.startsWith;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.times;

/**
 * Tests for {@link Warnings}.
 */
class WarningsTests {

	private final Log log = mock();

	private final PrintableLog logger = new PrintableLog(this.log);

	private final LockTimer timer = new LockTimer("distributed-lock-timer");

	private final Warnings warnings = new Warnings(this.timer);

	@AfterEach
	void stop() {
		this.timer.stop();
	}

	@Test
	void repeatedWarningsAreLoggedTogether() {
		given(this.log.isDebugEnabled()).willReturn(true);
		this.warnings.warn(this.logger, "one", "orders");
		this.warnings.warn(this.logger, "two", "orders");
		this.warnings.warn(this.logger, "three", "orders");
		this.warnings.warn(this.logger, "other", "stock");
		then(this.log).should().warn("one", null);
		then(this.log).should().warn("other", null);
		then(this.log).should().debug("two", null);
		then(this.log).should().debug("three", null);
		this.warnings.summarize();
		then(this.log).should().warn("three (and 1 more like this within the last minute)");
		then(this.log).should(times(2)).isDebugEnabled();
		then(this.log).shouldHaveNoMoreInteractions();
	}

	@Test
	void warningIsLoggedAtOnceIfItWasNotRepeatedBefore() {
		this.warnings.warn(this.logger, "one", "orders");
		this.warnings.warn(this.logger, "two", "orders");
		this.warnings.summarize();
		this.warnings.warn(this.logger, "three", "orders");
		this.warnings.summarize();
		this.warnings.summarize();
		this.warnings.warn(this.logger, "four", "orders");
		then(this.log).should().warn("one", null);
		then(this.log).should().warn("two (within the last minute)");
		then(this.log).should().warn("three (within the last minute)");
		then(this.log).should().warn("four", null);
	}

	@Test
	void topicsBeyondTheLimitShareWarnings() {
		for (int i = 0; i < 200; i++) {
			this.warnings.warn(this.logger, "known " + i, "topic " + i);
		}
		for (int i = 0; i < 1000; i++) {
			this.warnings.warn(this.logger, "other " + i, "other " + i);
		}
		then(this.log).should(times(200)).warn(startsWith("known"), (Throwable) org.mockito.ArgumentMatchers.isNull());
		then(this.log).should().warn("other 0", null);
		then(this.log).should(never()).warn("other 1", null);
		this.warnings.summarize();
		then(this.log).should().warn("other 999 (and 998 more like this within the last minute)");
	}

	@Test
	void warningDescribesItsCauseInWords() {
		this.warnings.warn(this.logger, "No release", "a", new TimeoutException());
		this.warnings.warn(this.logger, "No release", "b", new IllegalStateException());
		this.warnings.warn(this.logger, "No release", "c", new IllegalStateException("closed"));
		then(this.log).should().warn("No release: the store gave no reply in time", null);
		then(this.log).should().warn("No release: IllegalStateException", null);
		then(this.log).should().warn("No release: closed", null);
	}

	@Test
	void stackIsTakenOnlyForTheFirstHangAndForOneThatLastsUntilTheSummary() {
		AtomicInteger taken = new AtomicInteger();
		Thread hung = new Thread() {

			@Override
			public StackTraceElement[] getStackTrace() {
				int line = taken.incrementAndGet();
				return new StackTraceElement[] { new StackTraceElement("Orders", "pay", "Orders.java", line) };
			}

		};
		AtomicReference<Thread> slow = new AtomicReference<>(hung);
		this.warnings.warnOfHang(this.logger, "first", "orders", () -> hung);
		this.warnings.warnOfHang(this.logger, "slow", "orders", slow::get);
		this.warnings.warnOfHang(this.logger, "hung", "orders", () -> hung);
		this.warnings.warnOfHang(this.logger, "slow", "orders", slow::get);
		slow.set(null);
		this.warnings.summarize();
		then(this.log).should().warn("first%n\tat Orders.pay(Orders.java:1)".formatted());
		then(this.log).should()
			.warn("hung (and 2 more like this within the last minute)%n\tat Orders.pay(Orders.java:2)".formatted());
		assertThat(taken).hasValue(2);
	}

	@Test
	void eachTopicIsFirstOnceUpToTheLimit() {
		assertThat(Stream.of("a", "a", "b", "c", "b").filter(new Warnings(2)::isFirst)).containsExactly("a", "b");
	}

}

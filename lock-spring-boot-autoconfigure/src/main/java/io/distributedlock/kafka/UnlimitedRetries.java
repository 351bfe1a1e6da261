package io.distributedlock.kafka;

import java.time.Duration;
import java.util.Map;

import io.distributedlock.internal.PrintableLog;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.jspecify.annotations.Nullable;

import org.springframework.kafka.listener.FailedRecordProcessor;
import org.springframework.kafka.listener.RetryListener;
import org.springframework.util.backoff.BackOff;
import org.springframework.util.backoff.ExponentialBackOff;

/**
 * How a record that lacks a lock is retried: with growing pauses, and with a warning now
 * and then, because its partition waits.
 */
final class UnlimitedRetries implements RetryListener {

	private static final PrintableLog logger = PrintableLog.of(KafkaRetries.class);

	private static final Duration FIRST_PAUSE = Duration.ofMillis(100);

	/**
	 * The consumer does not poll during a pause, so this is far below the default of
	 * {@code max.poll.interval.ms}.
	 */
	private static final Duration LONGEST_PAUSE = Duration.ofSeconds(10);

	private static final int ATTEMPTS_PER_WARNING = 10;

	private UnlimitedRetries() {
	}

	static BackOff backOff() {
		ExponentialBackOff backOff = new ExponentialBackOff(FIRST_PAUSE.toMillis(), 2);
		backOff.setMaxInterval(LONGEST_PAUSE.toMillis());
		return backOff;
	}

	/**
	 * Configure a handler or processor that has the {@link #backOff()}.
	 */
	static void configure(FailedRecordProcessor processor) {
		// Spring would give up at once if a conversion has wrapped the lock's exception
		processor.setClassifications(Map.of(), true);
		// A busy lock and an outage can alternate, which would restart the count
		processor.setResetStateOnExceptionChange(false);
		processor.setRetryListeners(new UnlimitedRetries());
	}

	@Override
	public void failedDelivery(ConsumerRecord<?, ?> record, @Nullable Exception failure, int attempt) {
		if (attempt % ATTEMPTS_PER_WARNING == 0) {
			logger.warn(("The Kafka record %s-%d@%d has had %d attempts, and still lacks a lock. It is retried, "
					+ "while later records wait. See docs/listeners.md#kafka.")
				.formatted(record.topic(), record.partition(), record.offset(), attempt), failure);
		}
	}

	@Override
	public void failedDelivery(ConsumerRecords<?, ?> records, Exception failure, int attempt) {
		failedDelivery(records.iterator().next(), failure, attempt);
	}

}

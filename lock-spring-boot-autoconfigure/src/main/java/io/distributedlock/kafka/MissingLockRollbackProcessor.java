package io.distributedlock.kafka;

import java.util.List;

import io.distributedlock.FailureClassifier;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.jspecify.annotations.Nullable;

import org.springframework.kafka.listener.ContainerProperties.EOSMode;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.listener.MessageListenerContainer;
import org.springframework.kafka.support.TopicPartitionOffset;

/**
 * Retries a record or batch without limit while it lacks a lock, in a container with
 * transactions. Each other failure goes to the processor that the container had.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 */
final class MissingLockRollbackProcessor<K, V> extends DefaultAfterRollbackProcessor<K, V> {

	private final DefaultAfterRollbackProcessor<K, V> standard;

	MissingLockRollbackProcessor(DefaultAfterRollbackProcessor<K, V> standard) {
		super(UnlimitedRetries.backOff());
		this.standard = standard;
		UnlimitedRetries.configure(this);
	}

	@Override
	public void process(List<ConsumerRecord<K, V>> records, Consumer<K, V> consumer,
			@Nullable MessageListenerContainer container, Exception failure, boolean recoverable, EOSMode mode) {
		if (FailureClassifier.isMissingLock(failure)) {
			// Spring counts the attempts only of a recoverable record
			super.process(records, consumer, container, failure, true, mode);
		}
		else {
			this.standard.process(records, consumer, container, failure, recoverable, mode);
		}
	}

	@Override
	public void processBatch(ConsumerRecords<K, V> batch, List<ConsumerRecord<K, V>> records, Consumer<K, V> consumer,
			@Nullable MessageListenerContainer container, Exception failure, boolean recoverable, EOSMode mode) {
		if (FailureClassifier.isMissingLock(failure)) {
			process(records, consumer, container, failure, recoverable, mode);
		}
		else {
			this.standard.processBatch(batch, records, consumer, container, failure, recoverable, mode);
		}
	}

	@Override
	public int deliveryAttempt(TopicPartitionOffset record) {
		return super.deliveryAttempt(record) + this.standard.deliveryAttempt(record) - 1;
	}

	@Override
	public void clearThreadState() {
		super.clearThreadState();
		this.standard.clearThreadState();
	}

}

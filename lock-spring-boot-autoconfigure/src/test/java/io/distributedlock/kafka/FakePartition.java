package io.distributedlock.kafka;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;

import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.common.TopicPartition;

import org.springframework.kafka.core.ConsumerFactory;

import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.withSettings;

/**
 * A partition with the records "0" and "1", for a real container without a broker.
 */
final class FakePartition {

	static final TopicPartition ID = new TopicPartition("orders", 0);

	private static final int RECORDS = 2;

	private final AtomicInteger fetches = new AtomicInteger();

	private volatile long position;

	private volatile boolean paused;

	private volatile boolean consumed;

	ConsumerFactory<String, String> consumers() {
		Consumer<String, String> consumer = mock(withSettings().stubOnly());
		given(consumer.poll(any(Duration.class))).willAnswer((_) -> poll());
		willAnswer((call) -> this.position = call.getArgument(1)).given(consumer).seek(any(), anyLong());
		willAnswer((_) -> this.paused = true).given(consumer).pause(any());
		willAnswer((_) -> this.paused = false).given(consumer).resume(any());
		ConsumerFactory<String, String> consumers = mock();
		given(consumers.createConsumer(any(), any(), any(), any())).willReturn(consumer);
		return consumers;
	}

	@SuppressWarnings({ "deprecation", "removal" }) // Kafka 3 has no other constructor
	private ConsumerRecords<String, String> poll() {
		if (this.paused || this.position == RECORDS) {
			this.consumed = !this.paused;
			LockSupport.parkNanos(Duration.ofMillis(1).toNanos());
			return ConsumerRecords.empty();
		}
		List<ConsumerRecord<String, String>> records = LongStream.range(this.position, RECORDS)
			.mapToObj((offset) -> new ConsumerRecord<>(ID.topic(), ID.partition(), offset, "", String.valueOf(offset)))
			.toList();
		this.position = RECORDS;
		this.fetches.incrementAndGet();
		return new ConsumerRecords<>(Map.of(ID, records));
	}

	int fetches() {
		return this.fetches.get();
	}

	/**
	 * Return whether the container has asked for records after the last one.
	 */
	boolean isConsumed() {
		return this.consumed;
	}

}

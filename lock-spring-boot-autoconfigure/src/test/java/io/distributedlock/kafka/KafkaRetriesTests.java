package io.distributedlock.kafka;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.stream.Stream;

import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Producer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.kafka.config.KafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.config.MethodKafkaListenerEndpoint;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.BatchAcknowledgingMessageListener;
import org.springframework.kafka.listener.BatchListenerFailedException;
import org.springframework.kafka.listener.BatchMessageListener;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.ContainerProperties.AckMode;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.kafka.listener.MessageListenerContainer;
import org.springframework.kafka.support.KafkaHeaders;
import org.springframework.kafka.support.TopicPartitionOffset;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.messaging.converter.MessageConversionException;
import org.springframework.util.backoff.FixedBackOff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link KafkaRetries}, with a real container and no broker. Record "0" fails
 * as planned. The listener wraps each failure alike, because Spring starts a new count
 * whenever the type of the exception changes.
 */
@Tag("internals")
class KafkaRetriesTests {

	private static final RuntimeException BUSY = new LockNotAcquiredException("a", Duration.ZERO, null);

	private static final RuntimeException BUG = new ArithmeticException();

	private final FakePartition partition = new FakePartition();

	private final KafkaMessageListenerContainer<String, String> container = new KafkaMessageListenerContainer<>(
			this.partition.consumers(), properties());

	private final Queue<RuntimeException> failures = new ConcurrentLinkedQueue<>();

	private final List<String> done = new CopyOnWriteArrayList<>();

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	KafkaRetriesTests() {
		this.container.setupMessageListener((MessageListener<String, String>) this::work);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void missingLockUsesNoAttempt(boolean transactions) {
		useTransactions(transactions);
		fail(4, BUG).fail(2, BUSY).fail(5, BUG);
		consume();
		assertThat(this.done).containsExactly("0", "1");
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void otherFailuresGetTenAttempts(boolean transactions) {
		useTransactions(transactions);
		fail(1, BUSY).fail(5, new LockLostException("a", "lost")).fail(6, BUG);
		consume();
		assertThat(this.done).containsExactly("1");
		assertThat(this.failures).hasSize(1);
	}

	@Test
	void containerThatIsABeanRetries() {
		fail(1, BUSY).fail(9, BUG);
		consume(this.runner.withBean(MessageListenerContainer.class, () -> this.container));
		assertThat(this.done).containsExactly("0", "1");
	}

	@Test
	void exceptionThatSpringDeemsFatalIsRetriedOnlyForAMissingLock() {
		fail(1, new MessageConversionException("locked", BUSY)).fail(2, new MessageConversionException("broken"));
		consume();
		assertThat(this.done).containsExactly("1");
		assertThat(this.failures).hasSize(1);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void headerCountsAllDeliveries(boolean transactions) {
		useTransactions(transactions);
		List<Integer> attempts = new ArrayList<>();
		this.container.getContainerProperties().setDeliveryAttemptHeader(true);
		this.container.setupMessageListener((MessageListener<String, String>) (record) -> {
			attempts.add(ByteBuffer.wrap(record.headers().lastHeader(KafkaHeaders.DELIVERY_ATTEMPT).value()).getInt());
			work(record);
		});
		fail(1, BUG).fail(1, BUSY).fail(1, BUG);
		consume();
		assertThat(attempts).startsWith(1, 2, 3, 4);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void batchThatLacksALockIsFetchedAgain(boolean transactions) {
		useTransactions(transactions);
		listenToBatches((records) -> records.forEach(this::work));
		fail(2, BUSY);
		consume();
		assertThat(this.done).containsExactly("0", "1");
		assertThat(this.partition.fetches()).isEqualTo(3);
	}

	@Test
	void batchThatLacksALockInItsLastAttemptIsFetchedAgain() {
		listenToBatches((records) -> records.forEach(this::work));
		fail(9, BUG).fail(1, BUSY);
		consume();
		assertThat(this.done).containsExactly("0", "1");
		assertThat(this.partition.fetches()).isEqualTo(2);
	}

	@Test
	void batchWithABugGetsTenAttempts() {
		listenToBatches((records) -> records.forEach(this::work));
		fail(1, BUSY).fail(11, BUG);
		consume();
		assertThat(this.done).isEmpty();
		assertThat(this.failures).hasSize(1);
	}

	@Test
	void batchThatNamesItsRecordResumesThere() {
		listenToBatches((records) -> {
			records.stream().limit(1).forEach(this::work);
			if (records.size() > 1) {
				throw new BatchListenerFailedException("The second record", BUSY, 1);
			}
		});
		consume();
		assertThat(this.done).containsExactly("0", "1");
	}

	@Test
	void batchWithAsynchronousAcknowledgementsIsRetriedFromMemory() {
		this.container.getContainerProperties().setAckMode(AckMode.MANUAL);
		this.container.getContainerProperties().setAsyncAcks(true);
		this.container.setupMessageListener((BatchAcknowledgingMessageListener<String, String>) (records, batch) -> {
			records.forEach(this::work);
			batch.acknowledge();
		});
		fail(2, BUSY).fail(9, BUG);
		consume();
		assertThat(this.done).containsExactly("0", "1");
		assertThat(this.partition.fetches()).isEqualTo(1);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void handlerOfTheApplicationIsLeftAlone(boolean transactions) {
		useTransactions(transactions);
		this.container.setCommonErrorHandler(new DefaultErrorHandler());
		fail(10, BUSY);
		consume();
		assertThat(this.done).containsExactly("1");
	}

	@ParameterizedTest
	@MethodSource
	void processorOfTheApplicationIsLeftAlone(DefaultAfterRollbackProcessor<String, String> processor) {
		useTransactions(true);
		this.container.setAfterRollbackProcessor(processor);
		consume();
		assertThat(this.container.getAfterRollbackProcessor()).isSameAs(processor);
		assertThat(this.container.getCommonErrorHandler()).isNull();
	}

	static Stream<DefaultAfterRollbackProcessor<String, String>> processorOfTheApplicationIsLeftAlone() {
		return Stream.of(new DefaultAfterRollbackProcessor<>(new FixedBackOff(0, 9)),
				new DefaultAfterRollbackProcessor<>((record, _) -> record.offset()),
				new DefaultAfterRollbackProcessor<>() {
				}, processor((each) -> each.setBackOffFunction((_, _) -> new FixedBackOff())),
				processor((each) -> each.addNotRetryableExceptions(LockNotAcquiredException.class)),
				processor((each) -> each.setRetryListeners((record, _, _) -> record.offset())),
				processor((each) -> each.setCommitRecovered(true)));
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void unknownVersionCausesAWarningButStarts(CapturedOutput output) {
		KafkaMessageListenerContainer<?, ?> unknown = mock();
		given(unknown.getContainerProperties()).willThrow(new NoSuchMethodError());
		this.runner.withBean(MessageListenerContainer.class, () -> unknown)
			.run((context) -> assertThat(context).hasNotFailed());
		assertThat(output).contains("may skip a record whose lock is busy");
	}

	@Test
	void applicationWithoutSpringKafkaStarts() {
		this.runner.withClassLoader(new FilteredClassLoader("org.springframework.kafka"))
			.run((context) -> assertThat(context).hasNotFailed().doesNotHaveBean(KafkaRetries.class));
	}

	private static DefaultAfterRollbackProcessor<String, String> processor(
			Consumer<DefaultAfterRollbackProcessor<String, String>> setting) {
		DefaultAfterRollbackProcessor<String, String> processor = new DefaultAfterRollbackProcessor<>();
		setting.accept(processor);
		return processor;
	}

	private static ContainerProperties properties() {
		ContainerProperties properties = new ContainerProperties(
				new TopicPartitionOffset(FakePartition.ID.topic(), FakePartition.ID.partition()));
		properties.setGroupId("shop");
		return properties;
	}

	private void useTransactions(boolean transactions) {
		if (transactions) {
			Producer<String, String> producer = mock();
			ProducerFactory<String, String> producers = mock();
			given(producers.transactionCapable()).willReturn(true);
			given(producers.createProducer(any())).willReturn(producer);
			this.container.getContainerProperties()
				.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
		}
	}

	private void listenToBatches(BatchMessageListener<String, String> listener) {
		this.container.setupMessageListener(listener);
	}

	private KafkaRetriesTests fail(int times, RuntimeException failure) {
		this.failures.addAll(Collections.nCopies(times, failure));
		return this;
	}

	private void work(ConsumerRecord<String, String> record) {
		if (record.offset() == 0 && !this.failures.isEmpty()) {
			throw new IllegalStateException(this.failures.remove());
		}
		this.done.add(record.value());
	}

	private void consume() {
		MethodKafkaListenerEndpoint<String, String> endpoint = new MethodKafkaListenerEndpoint<>();
		endpoint.setId("orders");
		KafkaListenerContainerFactory<MessageListenerContainer> factory = mock();
		given(factory.createListenerContainer(endpoint)).willReturn(this.container);
		KafkaListenerEndpointRegistry registry = new KafkaListenerEndpointRegistry();
		registry.registerListenerContainer(endpoint, factory);
		consume(this.runner.withBean(KafkaListenerEndpointRegistry.class, () -> registry));
	}

	private void consume(ApplicationContextRunner application) {
		application.run((context) -> {
			assertThat(context).hasNotFailed();
			await().pollInterval(Duration.ofMillis(10)).atMost(Duration.ofMinutes(1)).until(this.partition::isConsumed);
		});
	}

}

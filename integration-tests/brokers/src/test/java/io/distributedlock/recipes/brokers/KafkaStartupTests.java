package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.kafka.annotation.KafkaHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests which listeners with Kafka transactions prevent the startup. No container is
 * started, so no broker is needed. {@link KafkaIntegrationTests} show that the remedy
 * keeps an aborted record.
 */
@ExtendWith(OutputCaptureExtension.class)
class KafkaStartupTests {

	private static final String REFUSAL = "container factory 'kafkaListenerContainerFactory' have no synchronization";

	/**
	 * Replaces the default address, at which a developer's own broker may listen.
	 */
	@AutoClose
	private final ServerSocket noBroker = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());

	private final ApplicationContextRunner withoutTransactions = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(KafkaAutoConfiguration.class, DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory", "spring.kafka.listener.auto-startup=false",
				"spring.kafka.bootstrap-servers=127.0.0.1:" + this.noBroker.getLocalPort());

	private final ApplicationContextRunner runner = this.withoutTransactions
		.withPropertyValues("spring.kafka.producer.transaction-id-prefix=orders-");

	KafkaStartupTests() throws IOException {
	}

	@ParameterizedTest
	@ValueSource(classes = { OnceListener.class, OnceHandler.class })
	void onceForThatCannotSeeAnAbortPreventsTheStartup(Class<?> listener) {
		this.runner.withBean(listener)
			.run((context) -> assertThat(context).getFailure()
				.isInstanceOf(InvalidLockDefinitionException.class)
				.hasMessageContainingAll(listener.getSimpleName() + ".on(String)", REFUSAL,
						"Set 'transactionSynchronization' of the KafkaTransactionManager to SYNCHRONIZATION_ALWAYS"));
	}

	@Test
	void lenientValidationStartsWithAWarning(CapturedOutput output) {
		this.runner.withBean(OnceListener.class)
			.withPropertyValues("distributed-lock.validation=warn")
			.run((context) -> assertThat(context).hasNotFailed());
		assertThat(output).containsOnlyOnce(REFUSAL);
	}

	@Test
	void synchronizationLetsItStart() {
		this.runner.withBean(OnceListener.class)
			.withUserConfiguration(KafkaTransactions.class)
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void managerOfTheOlderSetterPreventsTheStartupUntilItIsSynchronized() {
		ApplicationContextRunner older = this.runner.withBean(OnceListener.class)
			.withUserConfiguration(OlderSetter.class);
		older.run((context) -> assertThat(context).getFailure()
			.isInstanceOf(InvalidLockDefinitionException.class)
			.hasMessageContaining(REFUSAL));
		older.withPropertyValues("synchronized=true").run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void refusalWarnsAgainstAManagerBeanAndTheRecipeDeclaresNone() {
		this.runner.withBean(OnceListener.class)
			.run((context) -> assertThat(context).getFailure()
				.hasMessageEndingWith("to SYNCHRONIZATION_ALWAYS. Do not declare a bean for that, or Spring Boot drops "
						+ "the database's transaction manager. See docs/reference/listener-setups.md#kafka-transactions."));
		// Spring Boot creates the database's manager only if the application declares
		// none
		new ApplicationContextRunner().withUserConfiguration(KafkaTransactions.class)
			.run((context) -> assertThat(context).hasNotFailed().doesNotHaveBean(TransactionManager.class));
	}

	@Test
	void listenersWithoutOnceForOrWithoutTransactionsStart() {
		this.withoutTransactions.withBean(OnceListener.class).run((context) -> assertThat(context).hasNotFailed());
		this.runner.withUserConfiguration(OtherListeners.class).run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void gettersOfTheCheckHaveHintsForANativeImage() throws ReflectiveOperationException {
		RuntimeHints hints = new RuntimeHints();
		BeanUtils
			.instantiateClass(Class.forName("io.distributedlock.autoconfigure.ReflectionRuntimeHints"),
					RuntimeHintsRegistrar.class)
			.registerHints(hints, getClass().getClassLoader());
		assertThat(List.of(KafkaListener.class.getMethod("containerFactory"),
				ConcurrentKafkaListenerContainerFactory.class.getMethod("getContainerProperties"),
				ContainerProperties.class.getMethod("getKafkaAwareTransactionManager"),
				ContainerProperties.class.getMethod("getTransactionManager"),
				KafkaTransactionManager.class.getMethod("getTransactionSynchronization")))
			.allMatch((getter) -> RuntimeHintsPredicates.reflection().onMethodInvocation(getter).test(hints));
	}

	static class OnceListener {

		@KafkaListener(topics = "orders", groupId = "orders")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void on(String id) {
		}

	}

	@KafkaListener(topics = "orders", groupId = "orders")
	static class OnceHandler {

		@KafkaHandler
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void on(String id) {
		}

	}

	/**
	 * A container factory whose manager is no bean.
	 */
	static class OlderSetter {

		@Bean
		@SuppressWarnings("removal")
		static ConcurrentKafkaListenerContainerFactory<Object, Object> kafkaListenerContainerFactory(
				ConsumerFactory<Object, Object> consumers, ProducerFactory<?, ?> producers, Environment environment) {
			KafkaTransactionManager<?, ?> manager = new KafkaTransactionManager<>(producers);
			if (environment.containsProperty("synchronized")) {
				manager.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_ALWAYS);
			}
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = new ConcurrentKafkaListenerContainerFactory<>();
			factory.setConsumerFactory(consumers);
			factory.setAutoStartup(false);
			factory.getContainerProperties().setTransactionManager(manager);
			return factory;
		}

	}

	static class OtherListeners {

		@Bean
		static ConcurrentKafkaListenerContainerFactory<Object, Object> plain(
				ConsumerFactory<Object, Object> consumers) {
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = new ConcurrentKafkaListenerContainerFactory<>();
			factory.setConsumerFactory(consumers);
			factory.setAutoStartup(false);
			return factory;
		}

		@KafkaListener(topics = "orders", groupId = "orders")
		@DistributedLock(name = "order", key = "#id")
		void inTurn(String id) {
		}

		@KafkaListener(topics = "mails", groupId = "mails", containerFactory = "plain")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void once(String id) {
		}

	}

}

package io.distributedlock.recipes.brokers;

import io.distributedlock.DuplicateCallException;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.apache.kafka.clients.consumer.ConsumerRecord;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.util.backoff.FixedBackOff;

@Configuration(proxyBeanMethods = false)
class KafkaErrors {

	private static final Log logger = LogFactory.getLog(KafkaErrors.class);

	// not with Kafka transactions
	@Bean
	DefaultErrorHandler errorHandler() {
		DefaultErrorHandler handler = new DefaultErrorHandler(this::giveUp, new FixedBackOff(1000, 9));
		handler.addNotRetryableExceptions(DuplicateCallException.class);
		return handler;
	}

	void giveUp(ConsumerRecord<?, ?> record, Exception ex) {
		if (Redelivery.isNeeded(ex)) {
			throw new IllegalStateException(ex); // the attempts begin again
		}
		// LOSES the record: to keep it, publish a dead letter
		logger.error("Dropped offset " + record.offset(), ex);
	}

}

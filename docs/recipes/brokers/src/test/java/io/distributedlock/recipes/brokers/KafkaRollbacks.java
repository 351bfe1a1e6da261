package io.distributedlock.recipes.brokers;

import io.distributedlock.DuplicateCallException;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.apache.kafka.clients.consumer.ConsumerRecord;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.util.backoff.FixedBackOff;

@Configuration(proxyBeanMethods = false)
class KafkaRollbacks {

	private static final Log logger = LogFactory.getLog(KafkaRollbacks.class);

	@Bean
	DefaultAfterRollbackProcessor<Object, Object> afterRollback(KafkaTemplate<?, ?> template) {
		DefaultAfterRollbackProcessor<Object, Object> processor = new DefaultAfterRollbackProcessor<>(this::giveUp,
				new FixedBackOff(1000, 9), template, true);
		processor.addNotRetryableExceptions(DuplicateCallException.class);
		return processor;
	}

	void giveUp(ConsumerRecord<?, ?> record, Exception ex) {
		if (Redelivery.isNeeded(ex)) {
			throw new IllegalStateException(ex); // the attempts begin again
		}
		// LOSES the record: to keep it, publish a dead letter
		logger.error("Dropped offset " + record.offset(), ex);
	}

}

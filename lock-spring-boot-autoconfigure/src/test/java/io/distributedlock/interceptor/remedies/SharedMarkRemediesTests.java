package io.distributedlock.interceptor.remedies;

import io.distributedlock.DistributedLock;
import io.distributedlock.OnContention;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows the remedy for two beans of a listener that must count as one. The task must
 * run once, and keep its lock, its transaction and its marks.
 */
@Tag("full")
class SharedMarkRemediesTests {

	@RegisterExtension
	private final Installation installation = new Installation();

	private final Journal journal = this.installation.journal;

	@ParameterizedTest
	@ValueSource(classes = { AnnotatedListener.class, ImplementingListener.class })
	void listenerWithOneBeanCallsTheLockedMethodOfOneOfTheBeans(Class<?> listener) {
		// A mark names its class, so one class stands for the old and the new version
		this.installation.start(Client.class).getBean(Client.class).book(new Delivered("rice"));
		assertThat(this.installation.refusalOf(ListeningClients.class))
			.contains("If they must count as one, move only the listener's annotation or interface to a class that has "
					+ "only one bean, and let it call this method on one of them. Leave the lock as it is.");

		ApplicationContext instance = this.installation.start(Clients.class, listener, Stock.class);
		ApplicationContext other = this.installation.start(Clients.class, listener, Stock.class);
		instance.publishEvent(new Delivered("rice"));
		assertThat(this.journal.excludes(() -> instance.publishEvent(new Delivered("tea")),
				() -> other.getBean(Stock.class).refill("tea")))
			.isTrue();
		instance.publishEvent(new Delivered("tea"));
		other.publishEvent(new Delivered("tea"));
		assertThatExceptionOfType(ArithmeticException.class)
			.isThrownBy(() -> instance.publishEvent(new Delivered(Journal.FAULTY)));
		assertThat(this.journal.entries()).containsExactly("booked rice", "booked tea", "refilled tea");
	}

	@Test
	void movingTheWholeMethodAlsoRunsItOnceButForgetsItsSuccesses() {
		this.installation.start(Client.class).getBean(Client.class).book(new Delivered("rice"));

		ApplicationContext instance = this.installation.start(ListeningClient.class);
		instance.publishEvent(new Delivered("rice"));
		instance.publishEvent(new Delivered("rice"));
		assertThat(this.journal.entries()).containsExactly("booked rice", "booked rice");
	}

	public record Delivered(String sku) {
	}

	@Transactional
	static class ListeningClient extends Writer {

		@EventListener
		@DistributedLock(name = "stock", key = "#event.sku", onceFor = "1h", onContention = OnContention.SKIP)
		void book(Delivered event) {
			this.journal.write("booked " + event.sku());
		}

	}

	static class ListeningClients {

		@Bean
		ListeningClient east() {
			return new ListeningClient();
		}

		@Bean
		ListeningClient west() {
			return new ListeningClient();
		}

	}

	@Transactional
	static class Client extends Writer {

		@DistributedLock(name = "stock", key = "#event.sku", onceFor = "1h", onContention = OnContention.SKIP)
		void book(Delivered event) {
			this.journal.write("booked " + event.sku());
		}

	}

	static class Clients {

		@Bean
		Client east() {
			return new Client();
		}

		@Bean
		Client west() {
			return new Client();
		}

	}

	static class AnnotatedListener {

		@Autowired
		@Qualifier("east")
		private Client client;

		@EventListener
		void on(Delivered event) {
			this.client.book(event);
		}

	}

	static class ImplementingListener implements ApplicationListener<PayloadApplicationEvent<Delivered>> {

		@Autowired
		@Qualifier("east")
		private Client client;

		@Override
		public void onApplicationEvent(PayloadApplicationEvent<Delivered> event) {
			this.client.book(event.getPayload());
		}

	}

}

package io.distributedlock.recipes.listener;

import java.time.Duration;

import io.distributedlock.DistributedLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the rule for a listener of a transaction that calls a locked method.
 */
@Tag("full")
class TransactionListenerTests {

	@Test
	void listenerWritesAlthoughItsPublisherHasTheLastConnection() {
		new ApplicationContextRunner().withUserConfiguration(Application.class)
			.withPropertyValues("distributed-lock.store=memory", "spring.datasource.hikari.maximum-pool-size=1")
			.run((context) -> {
				JdbcTemplate sql = context.getBean(JdbcTemplate.class);
				sql.execute("create table top_up (wallet bigint)");
				context.getBean(TransactionTemplate.class)
					.executeWithoutResult((transaction) -> context.publishEvent(new Spent(7)));
				await().atMost(Duration.ofSeconds(30))
					.untilAsserted(() -> assertThat(sql.queryForList("select wallet from top_up", Long.class))
						.containsExactly(7L));
			});
	}

	record Spent(long wallet) {
	}

	static class Listener {

		@Autowired
		private Wallets wallets;

		@Async
		@TransactionalEventListener
		void on(Spent event) {
			this.wallets.topUp(event.wallet());
		}

	}

	static class Wallets {

		@Autowired
		private JdbcTemplate sql;

		@DistributedLock(name = "wallet", key = "#id", fenced = true)
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void topUp(long id) {
			this.sql.update("insert into top_up values (?)", id);
		}

	}

	@EnableAutoConfiguration
	@EnableAsync
	@Import({ Listener.class, Wallets.class })
	static class Application {

	}

}

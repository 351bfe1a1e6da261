package io.distributedlock.metrics;

import java.time.Duration;
import java.util.Map;
import java.util.stream.Collectors;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.LockMetricsAutoConfiguration;
import io.distributedlock.contract.FailingRequests;
import io.distributedlock.contract.FailingRequests.Fault;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleConfig;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link IncidentMeters}, and for the counters that tell faults from ordinary
 * rejections.
 */
class IncidentMetersTests {

	private final MockClock clock = new MockClock();

	private final MeterRegistry registry = new SimpleMeterRegistry(SimpleConfig.DEFAULT, this.clock);

	private final FailingRequests requests = new FailingRequests(new MemoryLockStore());

	@AutoClose("shutdown")
	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(
				AutoConfigurations.of(DistributedLockAutoConfiguration.class, LockMetricsAutoConfiguration.class))
		.withBean(LockStore.class, this.requests::store)
		.withBean(MeterRegistry.class, () -> this.registry)
		.withBean(Mail.class);

	@Test
	void gaugeHasTheTimeOfTheLatestIncident() {
		this.runner.run((context) -> {
			bind(context);
			this.requests.follow((request) -> request.method().equals("acquire") ? Fault.REQUEST_LOST : Fault.NONE);
			for (int i = 0; i < 2; i++) {
				this.clock.add(Duration.ofMinutes(1));
				context.getBean(Mail.class).send();
				assertThat(incidents()).isEqualTo(Map.of("unlocked mail", this.clock.wallTime() / 1000.0));
			}
			assertThat(count("attempts.failed")).isEqualTo(2);
			assertThat(count("failures", "reason", "store")).isEqualTo(2);
		});
	}

	@Test
	void duplicatesAndBusyLocksAreNoIncidents() {
		this.runner.run((context) -> {
			bind(context);
			Mail mail = context.getBean(Mail.class);
			mail.sendOnce(1);
			assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> mail.sendOnce(1));
			try (LockLease _ = context.getBean(LockOperations.class).acquireAsync(LockSpec.of("mail", 2)).join()) {
				assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> mail.sendOnce(2));
			}
			assertThat(incidents()).isEmpty();
			assertThat(count("failures", "reason", "duplicate")).isOne();
			assertThat(count("failures", "reason", "busy")).isOne();
			assertThat(count("attempts")).isEqualTo(3);
			assertThat(count("attempts.failed")).isZero();
		});
	}

	/**
	 * With Hibernate, the fence is checked later, inside its commit.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void commitThatTheFenceRefusesIsAnIncident(boolean hibernate) {
		PlatformTransactionManager manager = hibernate ? hibernate() : new JdbcTransactionManager(this.database);
		TransactionTemplate transaction = new TransactionTemplate(manager);
		JdbcTemplate sql = new JdbcTemplate(this.database);
		this.runner.withBean(PlatformTransactionManager.class, () -> manager).run((context) -> {
			bind(context);
			try (LockLease _ = context.getBean(LockOperations.class)
				.acquire(LockSpec.of("order", 1).withFenced(true))) {
				transaction.executeWithoutResult((_) -> sql.execute("select 1"));
				assertThat(incidents()).isEmpty();
				sql.update("update distributed_lock_fence set holder = 0");
				assertThatExceptionOfType(LockLostException.class)
					.isThrownBy(() -> transaction.executeWithoutResult((_) -> sql.execute("select 1")));
			}
			assertThat(incidents()).containsOnlyKeys("fence order");
		});
	}

	private PlatformTransactionManager hibernate() {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(this.database);
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory.setManagedTypes(PersistenceManagedTypes.of());
		factory.afterPropertiesSet();
		return new JpaTransactionManager(factory.getObject());
	}

	private void bind(ApplicationContext context) {
		context.getBeanProvider(MeterBinder.class).forEach((binder) -> binder.bindTo(this.registry));
	}

	private Map<String, Double> incidents() {
		return this.registry.find("distributed.lock.incident.last")
			.gauges()
			.stream()
			.collect(Collectors.toMap((gauge) -> gauge.getId().getTag("type") + " " + gauge.getId().getTag("name"),
					Gauge::value));
	}

	private double count(String meter, String... tags) {
		return this.registry.get("distributed.lock." + meter)
			.tag("name", "mail")
			.tags(tags)
			.meter()
			.measure()
			.iterator()
			.next()
			.getValue();
	}

	static class Mail {

		@DistributedLock(name = "mail", key = "0", waitTime = "0", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		void send() {
		}

		@DistributedLock(name = "mail", key = "#id", waitTime = "0", onceFor = "1h")
		void sendOnce(int id) {
		}

	}

}

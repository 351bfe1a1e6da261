package io.distributedlock.recipes.retry;

import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

import javax.sql.DataSource;

import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;

@Tag("full")
@DisabledIfSystemProperty(named = "spring-boot.version", matches = "3\\..*",
		disabledReason = "Needs @Retryable of Spring Framework 7")
class DepositsTests {

	private final DataSource database = new DriverManagerDataSource(
			"jdbc:h2:mem:%s;DB_CLOSE_DELAY=-1".formatted(UUID.randomUUID()));

	@Test
	void retryOfARequestThatHasTheEntityKeepsTheDepositOfTheOtherHolder() {
		try (EntityManagerFactory factory = factory(); EntityManager view = factory.createEntityManager()) {
			JdbcTemplate sql = new JdbcTemplate(this.database);
			sql.update("insert into Wallet (id, cents) values (1, 0)");
			// Each instance has a store of its own, as after a failover
			instance(factory).run((first) -> instance(factory).run((second) -> {
				AtomicInteger attempts = new AtomicInteger();
				first.getBean(JpaTransactionManager.class).addListener(new TransactionExecutionListener() {

					@Override
					public void beforeCommit(TransactionExecution transaction) {
						if (attempts.incrementAndGet() == 1) {
							CompletableFuture.runAsync(() -> second.getBean(Deposits.class).deposit(1, 1)).join();
						}
					}

				});
				TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
				try {
					Wallet ofController = view.find(Wallet.class, 1L);
					first.getBean(Deposits.class).deposit(ofController.id, 100);
				}
				finally {
					TransactionSynchronizationManager.unbindResource(factory);
				}
				assertThat(attempts).hasValue(2);
				assertThat(sql.queryForObject("select cents from Wallet", Long.class)).isEqualTo(101);
			}));
		}
	}

	private EntityManagerFactory factory() {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(this.database);
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory.setManagedTypes(PersistenceManagedTypes.of(Wallet.class.getName()));
		factory.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", "create-only"));
		factory.afterPropertiesSet();
		return factory.getObject();
	}

	private static ApplicationContextRunner instance(EntityManagerFactory factory) {
		return new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory", "distributed-lock.ttl=10m")
			.withUserConfiguration(Advice.class)
			.withBean(JpaTransactionManager.class, () -> new JpaTransactionManager(factory))
			.withBean(Deposits.class,
					() -> new Deposits(SharedEntityManagerCreator.createSharedEntityManager(factory)));
	}

	@Configuration(proxyBeanMethods = false)
	@EnableResilientMethods
	@EnableTransactionManagement
	static class Advice {

	}

}

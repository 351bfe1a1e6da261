package io.distributedlock.application.snapshot;

import java.util.Map;
import java.util.UUID;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.EclipseLinkJpaVendorAdapter;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that the refusal of snapshots finds the connection of EclipseLink, and does not
 * make it connect.
 */
@Tag("full")
@Tag("boot-neutral")
class EclipseLinkSnapshotTests {

	@Test
	void lockIsRefusedOnlyIfTheTransactionHasAConnection() {
		try (HikariDataSource pool = new HikariDataSource()) {
			pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
			pool.setTransactionIsolation("TRANSACTION_REPEATABLE_READ");
			EclipseLinkJpaVendorAdapter eclipseLink = new EclipseLinkJpaVendorAdapter();
			LocalContainerEntityManagerFactoryBean unit = new LocalContainerEntityManagerFactoryBean();
			unit.setDataSource(pool);
			unit.setJpaVendorAdapter(eclipseLink);
			unit.setManagedTypes(PersistenceManagedTypes.of());
			unit.setJpaPropertyMap(Map.of("eclipselink.weaving", "false"));
			unit.afterPropertiesSet();
			JpaTransactionManager manager = new JpaTransactionManager(unit.getObject());
			TransactionTemplate transaction = new TransactionTemplate(manager);
			new ApplicationContextRunner()
				.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
				.withPropertyValues("distributed-lock.store=memory")
				.withBean(JpaTransactionManager.class, () -> manager)
				.run((context) -> {
					Runnable lock = () -> context.getBean(LockOperations.class).acquire(LockSpec.of("seats")).release();
					assertThatExceptionOfType(IllegalTransactionStateException.class)
						.isThrownBy(() -> transaction.executeWithoutResult((status) -> {
							SharedEntityManagerCreator.createSharedEntityManager(unit.getObject())
								.createNativeQuery("select 1")
								.getResultList();
							lock.run();
						}));
					eclipseLink.getJpaDialect().setLazyDatabaseTransaction(true);
					transaction.executeWithoutResult((status) -> {
						lock.run();
						assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
					});
				});
			unit.destroy();
		}
	}

}

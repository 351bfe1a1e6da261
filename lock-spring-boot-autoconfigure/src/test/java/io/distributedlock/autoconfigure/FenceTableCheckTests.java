package io.distributedlock.autoconfigure;

import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.DistributedLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.SimpleApplicationEventMulticaster;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.io.ClassPathResource;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link FenceTableCheck}.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("internals")
class FenceTableCheckTests {

	private static final String MISSING = "lacks the fence's table";

	private final List<HikariDataSource> pools = new CopyOnWriteArrayList<>();

	private final HikariDataSource pool = pool();

	private Class<?> service = Shop.class;

	private DataSource source = this.pool;

	private Consumer<GenericApplicationContext> beans = (context) -> {
	};

	/**
	 * On a busy machine, loading the classes of H2 could use up the time of the check.
	 */
	@BeforeAll
	static void loadDatabase() {
		try (HikariDataSource first = new HikariDataSource()) {
			first.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
			migrate(first);
		}
	}

	@AfterEach
	void closePools() {
		this.pools.forEach(HikariDataSource::close);
	}

	@Test
	void missingTableFailsTheStartupBeforeTheApplicationIsReady() {
		ApplicationAvailabilityBean availability = new ApplicationAvailabilityBean();
		this.beans = (context) -> context.registerBean(ApplicationAvailabilityBean.class, () -> availability);
		assertThatIllegalStateException().isThrownBy(this::start)
			.withMessageContainingAll("Lock 'product'", "'shop' " + MISSING, "schema-h2.sql",
					"initialize-schema=always", "reference/fence.md#a-missing-table");
		assertThat(availability.getReadinessState()).isEqualTo(ReadinessState.REFUSING_TRAFFIC);
	}

	@Test
	void lenientValidationOnlyWarns(CapturedOutput output) {
		start("distributed-lock.validation=warn").close();
		assertThat(output).containsOnlyOnce(MISSING);
	}

	@Test
	@Tag("full")
	void asynchronousEventsDoNotHideTheFailure() {
		SimpleApplicationEventMulticaster events = new SimpleApplicationEventMulticaster();
		events.setTaskExecutor(new SimpleAsyncTaskExecutor());
		this.beans = (context) -> context.registerBean("applicationEventMulticaster",
				SimpleApplicationEventMulticaster.class, () -> events);
		assertThatIllegalStateException().isThrownBy(this::start).withMessageContaining(MISSING);
	}

	@Test
	@Tag("full")
	void eachFencedDatabaseNeedsTheTable() {
		migrate(this.pool);
		this.beans = (context) -> context.registerBean("reports", JdbcTransactionManager.class,
				() -> new JdbcTransactionManager(pool()));
		assertThatIllegalStateException().isThrownBy(this::start)
			.withMessageContainingAll("'reports' " + MISSING, "fence.transaction-managers")
			.withMessageNotContaining("'shop'");
		assertSells("distributed-lock.fence.transaction-managers=shop");
	}

	@Test
	void runnerMayCreateTheTable() {
		this.beans = (context) -> context.registerBean(ApplicationRunner.class,
				() -> (arguments) -> migrate(this.pool));
		assertSells();
	}

	@Test
	@Tag("full")
	void listenerMayCreateTheTable() {
		this.beans = (context) -> context.addApplicationListener((event) -> {
			if (event instanceof ApplicationReadyEvent) {
				migrate(this.pool);
			}
		});
		assertSells();
	}

	@ParameterizedTest
	@ValueSource(strings = { "always", "embedded" })
	@Tag("full")
	void firstCallMayCreateTheTable(String mode) {
		assertSells("distributed-lock.fence.initialize-schema=" + mode);
	}

	@ParameterizedTest
	@ValueSource(strings = { "distributed-lock.locks.product.enabled=false", "distributed-lock.enabled=false",
			"spring.main.lazy-initialization=true" })
	@Tag("full")
	void databaseIsNotAskedIfTheLockIsOffOrTheMigrationMayBeLazy(String property) {
		start(property).close();
		assertThat(this.pool.getHikariPoolMXBean()).isNull();
	}

	@Test
	@Tag("full")
	void databaseIsNotAskedWithoutAFencedAnnotation() {
		this.service = UnfencedShop.class;
		start().close();
		assertThat(this.pool.getHikariPoolMXBean()).isNull();
	}

	@Test
	@Tag("full")
	void dataSourceThatMayChooseATenantIsNotAsked() {
		this.source = new DelegatingDataSource(this.pool);
		start().close();
		assertThat(this.pool.getHikariPoolMXBean()).isNull();
	}

	@Test
	@Tag("full")
	void databaseThatIsDownDelaysTheStartupFarLessThanThePoolWaits() throws SQLException {
		DataSource down = mock();
		given(down.getConnection()).willThrow(new SQLException("Connection refused", "08001"));
		HikariDataSource patient = new HikariDataSource();
		this.pools.add(patient);
		patient.setDataSource(down);
		patient.setInitializationFailTimeout(-1);
		patient.setConnectionTimeout(Duration.ofMinutes(1).toMillis());
		this.source = patient;
		long start = System.nanoTime();
		start().close();
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofMinutes(1));
	}

	@Test
	@Tag("full")
	void applicationThatBecomesReadyAgainIsNotChecked() {
		migrate(this.pool);
		try (ConfigurableApplicationContext context = start()) {
			new JdbcTemplate(this.pool).execute("drop table distributed_lock_fence");
			assertThatNoException()
				.isThrownBy(() -> AvailabilityChangeEvent.publish(context, ReadinessState.ACCEPTING_TRAFFIC));
		}
	}

	private void assertSells(String... properties) {
		try (ConfigurableApplicationContext context = start(properties)) {
			context.getBean(Shop.class).sell(1);
			assertThat(new JdbcTemplate(this.pool).queryForList("select * from distributed_lock_fence")).hasSize(1);
		}
	}

	private ConfigurableApplicationContext start(String... properties) {
		ApplicationContextInitializer<GenericApplicationContext> initializer = (context) -> {
			this.beans.accept(context);
			context.registerBean("shop", JdbcTransactionManager.class, () -> new JdbcTransactionManager(this.source),
					(definition) -> {
						definition.setPrimary(true);
						definition.setLazyInit(false);
					});
			context.registerBean("service", this.service);
		};
		SpringApplication application = new SpringApplicationBuilder(Application.class).web(WebApplicationType.NONE)
			.initializers(initializer)
			.properties("distributed-lock.store=memory", "distributed-lock.fence.initialize-schema=never",
					"spring.main.banner-mode=off")
			.properties(properties)
			.build();
		return application.run();
	}

	private HikariDataSource pool() {
		HikariDataSource created = new HikariDataSource();
		created.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
		created.setMaximumPoolSize(1);
		this.pools.add(created);
		return created;
	}

	private static void migrate(DataSource source) {
		new ResourceDatabasePopulator(new ClassPathResource("io/distributedlock/transaction/fence/schema-h2.sql"))
			.execute(source);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	@ImportAutoConfiguration(DistributedLockAutoConfiguration.class)
	static class Application {

	}

	static class Shop {

		@DistributedLock(name = "product", key = "#id", fenced = true)
		@Transactional
		void sell(long id) {
		}

	}

	static class UnfencedShop {

		@DistributedLock(name = "product", key = "#id")
		@Transactional
		void sell(long id) {
		}

	}

}

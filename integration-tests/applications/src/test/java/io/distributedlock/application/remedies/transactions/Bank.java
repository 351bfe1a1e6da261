package io.distributedlock.application.remedies.transactions;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import jakarta.persistence.EntityManagerFactory;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.support.OpenEntityManagerInViewInterceptor;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.web.context.request.ServletWebRequest;
import org.springframework.web.context.request.WebRequest;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A database with the empty accounts 1 and 2, and an application that a test restarts on
 * it after following a remedy. Its locks are in memory.
 */
final class Bank implements AutoCloseable {

	static final String OTHER_CAUSES = "docs/reference/transactions.md#a-transaction-that-begins-before-the-lock.";

	static final String COPY_THE_LOCK = "Take all locks before the transaction: keep each one, and copy it "
			+ "to the outermost @Transactional method. With onceFor, minHold, onContention or a fallback, first read "
			+ "docs/reference/transactions.md#copying-a-lock.";

	private static final Duration PATIENCE = Duration.ofSeconds(60);

	/**
	 * Has connections of its own, as another instance would.
	 */
	final JdbcTemplate elsewhere;

	private final String url;

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private final Map<String, Object> properties = new HashMap<>(Map.of("distributed-lock.wait-time", PATIENCE));

	private Consumer<HikariDataSource> poolSettings = (pool) -> {
	};

	private @Nullable HikariDataSource pool;

	private @Nullable ConfigurableApplicationContext context;

	Bank() {
		this("jdbc:h2:mem:" + UUID.randomUUID());
	}

	Bank(String url) {
		this.url = url;
		this.elsewhere = new JdbcTemplate(new DriverManagerDataSource(isH2() ? url + ";DB_CLOSE_DELAY=-1" : url));
		this.elsewhere.batchUpdate("drop table if exists account",
				"create table account (id bigint primary key, balance int default 0, blocked boolean default false)",
				"insert into account (id) values (1), (2)");
	}

	/**
	 * Return the only line of the log that contains a text.
	 */
	static String logged(CapturedOutput output, String text) {
		List<String> lines = output.getAll().lines().filter((line) -> line.contains(text)).toList();
		assertThat(lines).as("lines with '%s'", text).hasSize(1);
		return lines.getFirst();
	}

	void set(String property, String value) {
		this.properties.put(property, value);
	}

	void configurePool(Consumer<HikariDataSource> settings) {
		this.poolSettings = settings;
	}

	void startWithJpa(Class<?>... beans) {
		start(Jpa.class, beans);
	}

	void startWithJdbc(Class<?>... beans) {
		start(Jdbc.class, beans);
	}

	void start(Class<?> transactions, Class<?>... beans) {
		stop();
		HikariDataSource source = new HikariDataSource();
		this.pool = source;
		source.setJdbcUrl(this.url);
		source.setMinimumIdle(0);
		this.poolSettings.accept(source);
		this.context = new SpringApplicationBuilder(Common.class, transactions).sources(beans)
			.web(WebApplicationType.NONE)
			.bannerMode(Banner.Mode.OFF)
			.logStartupInfo(false)
			.properties(this.properties)
			.initializers((context) -> context.getBeanFactory().registerSingleton("pool", source))
			.run();
	}

	<T> T get(Class<T> type) {
		return this.context.getBean(type);
	}

	TestLocks locks() {
		return get(TestLocks.class);
	}

	List<Integer> balances() {
		return this.elsewhere.queryForList("select balance from account order by id", Integer.class);
	}

	void awaitBalances(Integer... balances) {
		Awaitility.await().atMost(PATIENCE).untilAsserted(() -> assertThat(balances()).containsExactly(balances));
	}

	void depositElsewhere(long id, int amount) {
		this.elsewhere.update("update account set balance = balance + ? where id = ?", amount, id);
	}

	/**
	 * Run code as a web request does under open-in-view.
	 */
	void inRequest(Runnable code) {
		OpenEntityManagerInViewInterceptor view = new OpenEntityManagerInViewInterceptor();
		view.setEntityManagerFactory(get(EntityManagerFactory.class));
		WebRequest request = new ServletWebRequest(new MockHttpServletRequest());
		view.preHandle(request);
		try {
			code.run();
		}
		finally {
			view.afterCompletion(request, null);
		}
	}

	CompletableFuture<Void> inBackground(Runnable code) {
		return CompletableFuture.runAsync(code, this.threads).orTimeout(2 * PATIENCE.toSeconds(), TimeUnit.SECONDS);
	}

	/**
	 * Run a call that must wait for another holder of a lock, who meanwhile deposits 100
	 * in account 1.
	 */
	void afterAnotherHolder(String key, Runnable call) {
		CompletableFuture<Void> waiting;
		try (Simulation _ = locks().holdElsewhere(key)) {
			waiting = inBackground(call);
			awaitWaiter(key);
			depositElsewhere(1, 100);
		}
		waiting.join();
	}

	void awaitWaiter(String key) {
		// A first call can take longer than TestLocks waits
		Awaitility.await().pollDelay(Duration.ZERO).atMost(PATIENCE).untilAsserted(() -> locks().awaitWaiter(key));
	}

	private boolean isH2() {
		return this.url.startsWith("jdbc:h2");
	}

	private void stop() {
		try (HikariDataSource _ = this.pool; ConfigurableApplicationContext _ = this.context) {
			this.pool = null;
			this.context = null;
		}
	}

	@Override
	public void close() {
		this.threads.shutdownNow();
		stop();
		if (isH2()) {
			this.elsewhere.execute("set db_close_delay 0");
		}
	}

	@Configuration(proxyBeanMethods = false)
	@AutoConfigureTestLocks
	@EnableAsync
	@EnableTransactionManagement
	static class Common {

		@Bean
		JdbcTemplate jdbcTemplate(DataSource source) {
			return new JdbcTemplate(source);
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Jdbc {

		@Bean
		@Primary
		JdbcTransactionManager transactionManager(DataSource source) {
			return new JdbcTransactionManager(source);
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Jpa {

		static final String HANDLING_MODE = "hibernate.connection.handling_mode";

		@Bean
		LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource source, Environment environment) {
			LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
			factory.setDataSource(source);
			factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
			factory.setManagedTypes(PersistenceManagedTypes.of(Account.class.getName(), Voucher.class.getName()));
			if (environment.containsProperty(HANDLING_MODE)) {
				factory.getJpaPropertyMap().put(HANDLING_MODE, environment.getProperty(HANDLING_MODE));
			}
			return factory;
		}

		@Bean
		JpaTransactionManager transactionManager(EntityManagerFactory factory) {
			return new JpaTransactionManager(factory);
		}

	}

}

package io.distributedlock.application.settings;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs two instances of a correct {@link Shop} on MariaDB, with settings that teams
 * commonly use. Whatever the library does by default must pass every row. Add a row for
 * each setting that it has once harmed.
 */
@Tag("full")
@Tag("boot-neutral")
class UsualSettingsIntegrationTests {

	private static final int SEATS = 10;

	private static final int BUYERS = 16;

	private static DatabaseServer database;

	@BeforeAll
	static void startDatabase(@TempDir Path directory) throws Exception {
		database = new MariaDbServer(directory);
		for (String region : List.of("east", "west")) {
			sql(region).batchUpdate("create table hall (id bigint primary key, free int)",
					"create table ticket (hall int)");
		}
	}

	@AfterAll
	static void stopDatabase() throws Exception {
		if (database != null) {
			database.stop();
		}
	}

	@ParameterizedTest
	@EnumSource
	void shopSellsEachSeatOnce(Row row, @TempDir Path primaryFiles, @TempDir Path replicaFiles) throws Exception {
		try (ReplicatedRedis redis = new ReplicatedRedis(primaryFiles.toString())) {
			if (row.sales == Sales.BESIDE_HUNG_REPLICA) {
				redis.addReplica(replicaFiles.toString());
			}
			try (ConfigurableApplicationContext first = start(row, redis);
					ConfigurableApplicationContext second = start(row, redis)) {
				List<ConfigurableApplicationContext> instances = List.of(first, second);
				sellOut(instances, "east", null, row.sales == Sales.AFTER_A_READ);
				if (row.sales == Sales.ROUTED_BY_CALLER) {
					sellOut(instances, "west", "west", true);
				}
				if (row.sales == Sales.ROUTED_IN_LOCK) {
					sellOut(instances, "west", null, false);
				}
				if (row.sales == Sales.BESIDE_HUNG_REPLICA) {
					redis.hangReplica();
					assertThat(timeOfALock(first)).as("the wait for the replica").isGreaterThan(Duration.ofSeconds(1));
					sellOut(instances, "east", null, false);
				}
			}
		}
	}

	private static ConfigurableApplicationContext start(Row row, ReplicatedRedis redis) {
		// The two limits of the library only leave time for a busy machine
		Stream<String> common = Stream.of("spring.datasource.url=" + url("east"), "shop.west-url=" + url("west"),
				"spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + redis.port(),
				"distributed-lock.wait-time=1m", "distributed-lock.response-timeout=10s");
		return new SpringApplicationBuilder(Shop.class).web(WebApplicationType.NONE)
			.run(Stream.concat(common, row.properties.stream()).map("--"::concat).toArray(String[]::new));
	}

	/**
	 * Let more buyers than seats compete, and check the rows and the mails.
	 * @param route the region that callers choose before their transactions, if any
	 */
	private static void sellOut(List<ConfigurableApplicationContext> instances, String region, String route,
			boolean readsFirst) throws Exception {
		JdbcTemplate sql = sql(region);
		sql.batchUpdate("delete from ticket", "replace into hall values (1, %d)".formatted(SEATS));
		int earlierMails = mails(instances);
		List<Callable<Boolean>> buyers = new ArrayList<>();
		for (int i = 0; i < BUYERS; i++) {
			Shop.Checkout checkout = instances.get(i % instances.size()).getBean(Shop.Checkout.class);
			buyers.add(() -> {
				Shop.REGION.set(route);
				return checkout.buy(region, readsFirst);
			});
		}
		int sold = 0;
		ExecutorService threads = Executors.newFixedThreadPool(6);
		try {
			for (Future<Boolean> sale : threads.invokeAll(buyers)) {
				sold += sale.get() ? 1 : 0;
			}
		}
		finally {
			threads.shutdown();
		}
		assertThat(sold).as("sales").isEqualTo(SEATS);
		assertThat(sql.queryForList("select free from hall", Integer.class)).as("free seats").containsExactly(0);
		assertThat(sql.queryForList("select hall from ticket")).as("tickets").hasSize(SEATS);
		assertThat(mails(instances) - earlierMails).as("mails").isEqualTo(SEATS);
	}

	private static Duration timeOfALock(ConfigurableApplicationContext instance) {
		long start = System.nanoTime();
		instance.getBean(LockOperations.class).acquire(LockSpec.of("timed")).release();
		return Duration.ofNanos(System.nanoTime() - start);
	}

	private static int mails(List<ConfigurableApplicationContext> instances) {
		return instances.stream().mapToInt((instance) -> instance.getBean(Shop.Mailer.class).sent()).sum();
	}

	private static JdbcTemplate sql(String region) {
		return new JdbcTemplate(new DriverManagerDataSource(url(region)));
	}

	private static String url(String region) {
		return database.url().replace("/shop?", "/%s?".formatted(region));
	}

	enum Row {

		DEFAULTS(Sales.PLAIN),

		LAZY_INITIALIZATION(Sales.PLAIN, "spring.main.lazy-initialization=true"),

		POOL_WITHOUT_AUTO_COMMIT(Sales.PLAIN, "spring.datasource.hikari.auto-commit=false"),

		POOL_WITH_READ_COMMITTED(Sales.AFTER_A_READ,
				"spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED"),

		SECOND_TRANSACTION_MANAGER(Sales.PLAIN, "shop.second-manager=true"),

		ROUTER(Sales.ROUTED_BY_CALLER, "shop.router=plain"),

		LAZY_DATA_SOURCE(Sales.ROUTED_IN_LOCK, "shop.router=lazy"),

		HIBERNATE_CONNECTS_LATE(Sales.ROUTED_IN_LOCK, "shop.router=plain", "spring.datasource.hikari.auto-commit=false",
				"spring.jpa.properties.hibernate.connection.provider_disables_autocommit=true"),

		REDIS_WITH_A_REPLICA(Sales.BESIDE_HUNG_REPLICA),

		SHORT_REDIS_TIMEOUT(Sales.BESIDE_HUNG_REPLICA, "spring.data.redis.timeout=300ms"),

		REDIS_USER_WITHOUT_INFO(Sales.BESIDE_HUNG_REPLICA, "spring.data.redis.username=shop",
				"spring.data.redis.password=secret");

		private final Sales sales;

		private final List<String> properties;

		Row(Sales sales, String... properties) {
			this.sales = sales;
			this.properties = List.of(properties);
		}

	}

	/**
	 * How the shop sells with the settings of a row.
	 */
	enum Sales {

		PLAIN, AFTER_A_READ, ROUTED_BY_CALLER, ROUTED_IN_LOCK, BESIDE_HUNG_REPLICA

	}

}

package io.distributedlock.recipes.inbox;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import javax.sql.DataSource;

import com.alibaba.druid.pool.DruidDataSource;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.dao.DataAccessException;
import org.springframework.dao.PessimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Adds rival deliveries, a killed consumer and JPA.
 */
@Tag("full")
@Tag("nightly")
abstract class AbstractInboxOnServerTests extends AbstractInboxTests {

	private static final String WORKING = "The first consumer is working";

	AbstractInboxOnServerTests(String url, String product) {
		super(url, product);
	}

	/**
	 * Return the query that counts the statements which wait for a row lock.
	 */
	abstract String countWaiters();

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void rivalsWaitForTheOutcomeOfTheFirstDelivery(boolean commits) {
		List<CompletableFuture<Void>> rivals = new ArrayList<>();
		new TransactionTemplate(this.manager).executeWithoutResult((transaction) -> {
			deliver("a", 1);
			rivals.addAll(List.of(rival(2), rival(3)));
			awaitWaiters(2);
			if (!commits) {
				transaction.setRollbackOnly();
			}
		});
		rivals.forEach(CompletableFuture::join);
		assertThat(credits()).singleElement().isIn(commits ? List.of(1L) : List.of(2L, 3L));
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void messageOfAKilledConsumerIsCreditedOnce(boolean commits, @TempDir Path directory) throws Exception {
		Path arguments = Files.writeString(directory.resolve("arguments"),
				"-cp \"" + System.getProperty("java.class.path") + "\"");
		Process first = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
				"-XX:TieredStopAtLevel=1", "@" + arguments, FirstConsumer.class.getName(), this.url,
				String.valueOf(commits))
			.redirectErrorStream(true)
			.start();
		try (BufferedReader output = first.inputReader(StandardCharsets.UTF_8)) {
			assertThat(output.lines().anyMatch(WORKING::equals)).isTrue();
			CompletableFuture<Void> rival = rival(2);
			awaitWaiters(commits ? 0 : 1);
			first.destroyForcibly().waitFor();
			rival.join();
			deliver("a", 3);
			assertThat(credits()).containsExactly(commits ? 1L : 2L);
		}
		finally {
			first.destroyForcibly();
		}
	}

	@Test
	void statementsPassTheWallFilterOfDruid() throws SQLException {
		try (DruidDataSource pool = new DruidDataSource()) {
			pool.setUrl(this.url);
			pool.setFilters("wall");
			Inbox inbox = new Inbox(pool, new JdbcTransactionManager(pool));
			inbox.once("credits", "a", () -> credit(1));
			inbox.once("credits", "a", () -> credit(2));
			inbox.cleanUp();
		}
		assertThat(credits()).containsExactly(1L);
	}

	@Test
	void workThatHidesTheEndOfItsTransactionFails() {
		assertThatExceptionOfType(DataAccessException.class)
			.isThrownBy(() -> this.inbox.once("credits", "a", () -> this.sql.execute("rollback")));
		deliver("a", 1);
		assertThat(credits()).containsExactly(1L);
	}

	@Test
	void entitiesCommitTogetherWithTheId() {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(this.database);
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory.setManagedTypes(PersistenceManagedTypes.of(Credit.class.getName()));
		factory.afterPropertiesSet();
		try (EntityManagerFactory jpa = factory.getObject()) {
			EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(jpa);
			Inbox inbox = new Inbox(this.database, new JpaTransactionManager(jpa));
			inbox.once("credits", "a", () -> entities.persist(new Credit(1)));
			inbox.once("credits", "a", () -> entities.persist(new Credit(2)));
			// This insert fails only in the flush before the commit
			assertThatExceptionOfType(DataAccessException.class)
				.isThrownBy(() -> inbox.once("credits", "b", () -> entities.persist(new Credit(1))));
			inbox.once("credits", "b", () -> entities.persist(new Credit(3)));
		}
		assertThat(credits()).containsExactly(1L, 3L);
	}

	private CompletableFuture<Void> rival(long cents) {
		return CompletableFuture.runAsync(() -> {
			try {
				deliver("a", cents);
			}
			catch (PessimisticLockingFailureException ex) {
				// On MariaDB, one of two rivals is a deadlock victim, and comes again
				deliver("a", cents);
			}
		}, Thread.ofPlatform().daemon()::start);
	}

	private void awaitWaiters(int count) {
		// MariaDB refreshes its list of transactions only after 100 ms without a read
		Awaitility.await()
			.atMost(Duration.ofMinutes(1))
			.pollInterval(Duration.ofMillis(200))
			.until(() -> this.sql.queryForObject(countWaiters(), Integer.class) == count);
	}

	@Entity(name = "credit")
	static class Credit {

		@Id
		long cents;

		Credit() {
		}

		Credit(long cents) {
			this.cents = cents;
		}

	}

	/**
	 * Takes the message, and waits before or after its commit until it is killed or the
	 * test ends.
	 */
	public static final class FirstConsumer {

		private FirstConsumer() {
		}

		public static void main(String[] arguments) {
			DataSource database = new DriverManagerDataSource(arguments[0]);
			new Inbox(database, new JdbcTransactionManager(database)).once("credits", "a", () -> {
				new JdbcTemplate(database).update("insert into credit values (1)");
				if (!Boolean.parseBoolean(arguments[1])) {
					awaitKill();
				}
			});
			awaitKill();
		}

		private static void awaitKill() {
			System.out.println(WORKING);
			try {
				System.in.readAllBytes();
			}
			catch (IOException ex) {
				throw new UncheckedIOException(ex);
			}
			Runtime.getRuntime().halt(1);
		}

	}

}

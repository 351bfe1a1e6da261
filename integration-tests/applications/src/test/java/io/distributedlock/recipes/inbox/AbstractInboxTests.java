package io.distributedlock.recipes.inbox;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.distributedlock.recipes.RecipesDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.dao.DuplicateKeyException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests the manual's inbox, with the manual's table, on the database of a subclass.
 */
@Tag("boot-neutral")
@Timeout(600)
abstract class AbstractInboxTests {

	private static final Pattern SQL = Pattern.compile("```sql\n(.*?)```", Pattern.DOTALL);

	final String url;

	final DataSource database;

	final JdbcTemplate sql;

	final JdbcTransactionManager manager;

	final Inbox inbox;

	private final String product;

	/**
	 * Create the fixture.
	 * @param url the JDBC URL
	 * @param product the name of the database in the comment above the manual's table
	 */
	AbstractInboxTests(String url, String product) {
		this.url = url;
		this.product = product;
		this.database = new DriverManagerDataSource(url);
		this.sql = new JdbcTemplate(this.database);
		this.manager = new JdbcTransactionManager(this.database);
		this.inbox = new Inbox(this.database, this.manager);
	}

	@BeforeEach
	void createTables() throws IOException {
		String script = SQL.matcher(Files.readString(RecipesDocument.DOCS.resolve("recipes/inbox.md")))
			.results()
			.map((block) -> block.group(1))
			.filter((block) -> block.contains(this.product))
			.findFirst()
			.orElseThrow();
		Stream.of(script.strip().split(";")).forEach(this.sql::execute);
		this.sql.execute("create table credit (cents bigint primary key)");
	}

	@AfterEach
	void dropTables() {
		this.sql.execute("drop table inbox, credit");
	}

	@Test
	void onlyACommittedMessageHasDuplicates() {
		assertThatIllegalStateException().isThrownBy(() -> this.inbox.once("credits", "a", () -> {
			credit(1);
			throw new IllegalStateException();
		}));
		deliver("a", 2);
		deliver("a", 3);
		assertThat(credits()).containsExactly(2L);
	}

	@Test
	void otherConsumersAndIdsThatDifferInCaseAreNoDuplicates() {
		deliver("aB", 1);
		deliver("Ab", 2);
		this.inbox.once("mails", "aB", () -> credit(3));
		assertThat(credits()).containsExactly(1L, 2L, 3L);
	}

	@Test
	void duplicateLeavesTheListenersTransactionIntact() {
		new TransactionTemplate(this.manager).executeWithoutResult((_) -> {
			deliver("a", 1);
			deliver("a", 2);
			deliver("b", 3);
		});
		assertThat(credits()).containsExactly(1L, 3L);
	}

	@Test
	void workMayUseTheInboxForAnotherConsumer() {
		this.inbox.once("credits", "a", () -> this.inbox.once("mails", "a", () -> credit(1)));
		this.inbox.once("mails", "a", () -> credit(2));
		assertThat(credits()).containsExactly(1L);
	}

	@Test
	void duplicateKeyInTheWorkIsAFailure() {
		deliver("a", 1);
		assertThatExceptionOfType(DuplicateKeyException.class).isThrownBy(() -> deliver("b", 1));
		deliver("b", 2);
		assertThat(credits()).containsExactly(1L, 2L);
	}

	@Test
	void anotherManagerIsRefusedBeforeTheIdIsStored() {
		Inbox wrong = new Inbox(this.database, new JdbcTransactionManager(new DelegatingDataSource(this.database)));
		assertThatIllegalStateException().isThrownBy(() -> wrong.once("credits", "a", () -> credit(1)));
		deliver("a", 2);
		assertThat(credits()).containsExactly(2L);
	}

	@Test
	void messageWithoutAnIdIsRefused() {
		assertThatIllegalArgumentException().isThrownBy(() -> deliver(" ", 1));
	}

	@Test
	void cleanUpKeepsThirtyDays() {
		this.sql.update("insert into inbox values ('credits', 'a', current_timestamp - interval '31' day), "
				+ "('credits', 'b', current_timestamp - interval '29' day)");
		this.inbox.cleanUp();
		deliver("a", 1);
		deliver("b", 2);
		assertThat(credits()).containsExactly(1L);
	}

	void deliver(String id, long cents) {
		this.inbox.once("credits", id, () -> credit(cents));
	}

	void credit(long cents) {
		this.sql.update("insert into credit values (?)", cents);
	}

	List<Long> credits() {
		return this.sql.queryForList("select cents from credit order by cents", Long.class);
	}

}

package io.distributedlock.application.fence;

import java.nio.file.Path;
import java.util.stream.IntStream;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.PostgresServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.dao.DataAccessException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assumptions.assumeThat;

/**
 * The contract of the fence on PostgreSQL.
 */
@Tag("full")
class FenceOnPostgresIntegrationTests extends AbstractFenceOnServerTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new PostgresServer(directory);
	}

	@Override
	String settings() {
		return "select name, setting from pg_settings where source = 'session' order by 1";
	}

	@Override
	String waitingStatements() {
		return "select count(*) from pg_locks where not granted";
	}

	@ParameterizedTest
	@ValueSource(strings = { "none", "no rows", "no unused rows", "only unused rows" })
	void cleanupReadsOnlyTheRowsThatItRemovesWhateverTheStatisticsSay(String statistics) {
		this.sql.execute("alter table distributed_lock_fence set (autovacuum_enabled = false)");
		this.sql.execute("truncate distributed_lock_fence");
		this.sql.execute("delete from pg_statistic where starelid = 'distributed_lock_fence'::regclass");
		if (statistics.equals("no rows")) {
			this.sql.execute("analyze distributed_lock_fence");
		}
		this.sql
			.update("insert into distributed_lock_fence select md5(n::text), 0, n, %s from generate_series(1, 5000) n"
				.formatted(statistics.equals("only unused rows") ? "n" : "extract(epoch from now()) + n"));
		if (statistics.endsWith("unused rows")) {
			this.sql.execute("analyze distributed_lock_fence");
		}
		// Another connection might report the rows of this update after the first count
		this.jdbc.sql.update("update distributed_lock_fence set used_at = case when token > 2500 then token "
				+ "else extract(epoch from now()) end");
		long before = rowsRead();
		IntStream.range(0, 32).forEach((i) -> pass(this.jdbc, WALLET.withKey(i)));
		assertThat(rowsRead() - before).isBetween(256L, 1000L);
		assertThat(this.jdbc.sql.queryForObject("show enable_seqscan", String.class)).isEqualTo("on");
	}

	private long rowsRead() {
		// Before PostgreSQL 15, the statistics arrive at some later time
		assumeThat(this.sql.queryForObject("show server_version_num", Integer.class)).isGreaterThanOrEqualTo(150000);
		this.jdbc.sql.execute("select pg_stat_force_next_flush()");
		return this.jdbc.sql.queryForObject("select seq_tup_read + idx_tup_fetch from pg_stat_user_tables "
				+ "where relname = 'distributed_lock_fence'", Long.class);
	}

	@Test
	void tableInAnotherSchemaIsNotCalledMissing() {
		this.sql.execute("create schema elsewhere; alter table distributed_lock_fence set schema elsewhere; "
				+ "create user guest; revoke create on schema public from public");
		try (Instance guest = new Instance(this.url.replace("user=shop", "user=guest"), false, 1)) {
			assertThatExceptionOfType(DataAccessException.class).isThrownBy(() -> guest.locks().acquire(WALLET))
				.withMessageContainingAll("not in the connection's default schema 'public'", "another schema");
		}
		finally {
			this.sql.execute("alter table elsewhere.distributed_lock_fence set schema public");
		}
	}

	@Test
	void limitForStallsEndsWithTheTransactionAndNeverLengthensThatOfTheSession() {
		assertLimit("0", "2s");
		assertLimit("1min", "2s");
		assertLimit("1900ms", "1900ms");
	}

	private void assertLimit(String ofSession, String afterCheck) {
		this.jdbc.sql.execute("set idle_in_transaction_session_timeout = '%s'".formatted(ofSession));
		try {
			this.jdbc.afterCheck = () -> assertThat(limit()).isEqualTo(afterCheck);
			this.jdbc.wallets().deposit(1, 1);
			buy(this.jdbc, cart(2), Thread::yield);
			assertThat(limit()).isEqualTo(ofSession);
		}
		finally {
			this.jdbc.sql.execute("set idle_in_transaction_session_timeout = '%s'".formatted("0"));
		}
	}

	private String limit() {
		return this.jdbc.sql.queryForObject("show idle_in_transaction_session_timeout", String.class);
	}

}

package io.distributedlock.application.fence;

import java.nio.file.Path;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * The contract of the fence on MariaDB.
 */
@Tag("full")
@Tag("boot-neutral")
class FenceOnMariaDbIntegrationTests extends AbstractFenceOnServerTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MariaDbServer(directory);
	}

	@Override
	String settings() {
		return "select @@idle_transaction_timeout, @@max_statement_time, @distributed_lock_idle";
	}

	@Test
	void cleanupReadsOnlyTheRowsThatItRemoves() {
		this.sql.update("insert into distributed_lock_fence select md5(seq), 0, 0, "
				+ "if(seq % 4 = 0, seq, unix_timestamp()) from seq_1_to_20000");
		long before = rowsRead();
		IntStream.range(0, 32).forEach((i) -> pass(this.jdbc, WALLET.withKey(i)));
		assertThat(rowsRead() - before).isBetween(256L, 2000L);
	}

	private long rowsRead() {
		return this.jdbc.sql.queryForObject(
				"select sum(variable_value) from information_schema.session_status "
						+ "where variable_name in ('HANDLER_READ_KEY', 'HANDLER_READ_NEXT', 'HANDLER_READ_RND_NEXT')",
				Long.class);
	}

	@Test
	void readOnlyTransactionIsNotCheckedOnAServerThatIsReadOnly() {
		TransactionTemplate readOnly = this.jpa.transaction();
		readOnly.setReadOnly(true);
		try (LockLease lease = this.jpa.locks().acquire(WALLET)) {
			// As on a replica behind the same URL, which the announcement has not reached
			this.sql.update("delete from distributed_lock_fence");
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> readOnly.execute((status) -> this.jpa.balances.read(1)));
			this.sql.execute("set global read_only = on");
			assertThat(readOnly.<Long>execute((status) -> this.jpa.balances.read(1))).isZero();
		}
		finally {
			this.sql.execute("set global read_only = off");
		}
	}

	@Test
	void limitForStallsEndsWithTheTransactionAndNeverLengthensThatOfTheSession() {
		assertLimit("0", "2");
		assertLimit("60", "2");
		assertLimit("1", "1");
	}

	private void assertLimit(String ofSession, String afterCheck) {
		this.jdbc.sql.execute("set session idle_transaction_timeout = %s".formatted(ofSession));
		try {
			this.jdbc.afterCheck = () -> assertThat(limit()).isEqualTo(afterCheck);
			this.jdbc.wallets().deposit(1, 1);
			assertThat(limit()).isEqualTo(ofSession);
		}
		finally {
			this.jdbc.sql.execute("set session idle_transaction_timeout = %s".formatted("0"));
		}
	}

	private String limit() {
		return this.jdbc.sql.queryForObject("select @@session.idle_transaction_timeout", String.class);
	}

}

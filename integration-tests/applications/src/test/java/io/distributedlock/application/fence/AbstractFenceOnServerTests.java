package io.distributedlock.application.fence;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.SqlFilter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.dao.DataAccessException;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * What the contract of the fence adds on database servers, where the keys of a call share
 * their statements.
 */
abstract class AbstractFenceOnServerTests extends FenceIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(60);

	private static final String WRITE = "(insert into|update) distributed_lock_fence.*";

	private static final String CHECK = ".*(for share|lock in share mode)";

	private static final String JOINT_CHECK = ".*(strpos|union all).*";

	/**
	 * Return a query for the number of statements that wait for a row.
	 */
	String waitingStatements() {
		return "select variable_value from information_schema.global_status "
				+ "where variable_name = 'INNODB_ROW_LOCK_CURRENT_WAITS'";
	}

	@ParameterizedTest
	@CsvSource({ "2, 1", "10, 1", "128, 1", "129, 2", "1000, 8" })
	void keysOfACallShareOneWriteAndOneCheck(int keys, int statements) {
		// A new key that is alone in its part needs a second statement
		pass(this.jdbc, cart(keys).get(keys - 1));
		for (String rows : List.of("new", "known")) {
			List<String> sent = record(this.jdbc);
			buy(this.jdbc, cart(keys), Thread::yield);
			assertThat(sent).as(rows).filteredOn((text) -> text.matches(WRITE)).hasSize(statements);
			assertThat(sent).as(rows).filteredOn((text) -> text.matches(CHECK)).hasSize(statements);
		}
		assertThat(balance()).isEqualTo(2);
		assertThat(holders()).hasSize(keys);
	}

	@ParameterizedTest
	@ValueSource(ints = { 2, 128, 129, 1000 })
	void callWithSeveralKeysDisplacesTheHolderOfTheLastOneAndIsDisplacedByTheNext(int keys) {
		List<LockSpec> cart = cart(keys);
		LockSpec last = cart.get(keys - 1);
		try (LockLease lease = this.jpa.locks().acquire(last)) {
			this.sql.update("update distributed_lock_fence set token = 0");
			run(() -> buy(this.jdbc, cart, Thread::yield)).join();
			assertThatExceptionOfType(LockLostException.class).isThrownBy(
					() -> this.jpa.transaction().executeWithoutResult((status) -> this.jpa.balances.write(1, 100)));
		}
		assertThatExceptionOfType(LockLostException.class)
			.isThrownBy(() -> buy(this.jdbc, cart, () -> pass(this.jpa, last)))
			.withMessageContaining(last.key());
		assertThat(balance()).isOne();
	}

	@ParameterizedTest
	@EnumSource(names = { "READ_COMMITTED", "REPEATABLE_READ", "SERIALIZABLE" })
	void snapshotHidesNoSuccessorOnAnyKey(Isolation isolation) {
		TransactionTemplate transaction = this.jdbc.transaction();
		transaction.setIsolationLevel(isolation.value());
		for (LockSpec lost : cart(3)) {
			try (LockLeases leases = this.jdbc.locks().acquireAll(cart(3))) {
				assertThatExceptionOfType(LockLostException.class)
					.isThrownBy(() -> transaction.executeWithoutResult((status) -> {
						this.jdbc.balances.write(1, this.jdbc.balances.read(1) + 100);
						pass(this.jpa, lost);
					}))
					.withMessageMatching(".*('" + lost.key() + "' no longer|or of another lock).*");
			}
		}
		assertThat(balance()).isZero();
	}

	@Test
	void checkLocksAllRowsOfTheCallAndNoOthers() {
		List<String> ids = idsInTheOrderOfTheKeys(6);
		List<String> free = new ArrayList<>();
		this.jdbc.afterCheck = () -> free.addAll(freeRows(ids));
		buy(this.jdbc, cart(5), Thread::yield);
		assertThat(free).containsExactly(ids.get(5));
	}

	/**
	 * Earlier releases check one row after another in this order, too.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void rowsAreLockedInTheOrderOfTheKeys(boolean inCheck) throws SQLException {
		List<String> ids = idsInTheOrderOfTheKeys(12);
		List<LockSpec> reversed = new ArrayList<>(cart(12));
		Collections.reverse(reversed);
		try (Connection stalled = this.sql.getDataSource().getConnection()) {
			Runnable stall = () -> lockRow(stalled, ids.get(6));
			if (!inCheck) {
				stall.run();
			}
			CompletableFuture<Void> call = run(() -> buy(this.jdbc, reversed, inCheck ? stall : Thread::yield));
			await().atMost(PATIENCE).until(() -> this.sql.queryForObject(waitingStatements(), Integer.class) > 0);
			assertThat(freeRows(ids)).isEqualTo(ids.subList(7, 12));
			stalled.rollback();
			assertThat(call).succeedsWithin(PATIENCE);
		}
	}

	@Test
	void lockedRowRefusesTheWholeCallAfterOneWait() throws SQLException {
		List<String> ids = idsInTheOrderOfTheKeys(3);
		List<String> sent = record(this.jdbc);
		try (Connection stalled = this.sql.getDataSource().getConnection()) {
			lockRow(stalled, ids.get(1));
			assertThatExceptionOfType(LockNotAcquiredException.class)
				.isThrownBy(() -> buy(this.jdbc, cart(3), Thread::yield))
				.withMessageContaining("stalled in its commit");
			assertThat(sent).hasSize(1);
			assertThat(cart(3)).noneMatch((lock) -> this.jdbc.locks().inspect(lock).held());
			stalled.rollback();
		}
		buy(this.jdbc, cart(3), Thread::yield);
		assertThat(balance()).isOne();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void rowWithAHigherFencingTokenIsTakenOverWhileTheStoreConfirmsTheLock(boolean affectedRows) {
		// With this option, an update does not count a row that it leaves unchanged
		try (Instance instance = new Instance(this.url + "&useAffectedRows=" + affectedRows, false, 1)) {
			pass(instance, cart(3).get(1));
			this.sql.update("update distributed_lock_fence set token = token + 1000000");
			buy(instance, cart(3), Thread::yield);
		}
		assertThat(balance()).isOne();
	}

	@Test
	void holderThatHasLostAKeyBeforeItsAnnouncementDoesNotDisplaceItsSuccessor() {
		LockSpec lost = cart(3).get(1);
		pass(this.jpa, lost);
		this.sql.update("update distributed_lock_fence set holder = 7, token = token + 1000000");
		this.jdbc.parser = (connection, text) -> {
			this.jdbc.forceRelease(lost);
			return text;
		};
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.jdbc.locks().acquireAll(cart(3)))
			.withMessageContainingAll(lost.key(), "before its code began");
		assertThat(holders()).contains(7L);
	}

	@Test
	void replicaThatLagsBehindAProxyCostsNoFurtherWrite() {
		List<String> sent = new CopyOnWriteArrayList<>();
		this.jdbc.parser = (connection, text) -> {
			sent.add(text);
			boolean toReplica = connection.getAutoCommit() && text.matches("select (?!.*for update).*");
			return toReplica ? text + " and 1 = 0" : text;
		};
		buy(this.jdbc, cart(5), Thread::yield);
		buy(this.jdbc, cart(10), Thread::yield);
		assertThat(sent).filteredOn((text) -> text.matches(WRITE)).hasSize(2);
		assertThat(balance()).isEqualTo(2);
	}

	@ParameterizedTest
	@ValueSource(strings = { "checked", "unchecked" })
	void keysGoOneByOneIfAParserRefusesTheJointStatements(String refusal) {
		refuse(".*on (conflict|duplicate).*|" + JOINT_CHECK, refusal);
		buy(this.jdbc, cart(3), Thread::yield);
		assertThatExceptionOfType(LockLostException.class)
			.isThrownBy(() -> buy(this.jdbc, cart(3), () -> pass(this.jpa, cart(3).get(2))));
		assertThat(balance()).isOne();
	}

	@Test
	void checkThatHasRolledTheTransactionBackFailsTheCall() {
		this.jdbc.parser = (connection, text) -> {
			if (text.matches(JOINT_CHECK)) {
				connection.rollback();
				throw new SQLException("The total number of locks exceeds the lock table size", "HY000", 1206);
			}
			return text;
		};
		assertThatExceptionOfType(DataAccessException.class).isThrownBy(() -> buy(this.jdbc, cart(3), Thread::yield));
	}

	@Test
	void commitKeepsAllRowsOfALongHolder() {
		buy(this.jdbc, cart(3), () -> this.sql.update("update distributed_lock_fence set used_at = 1"));
		assertThat(unusedRows()).isEmpty();
		assertThat(holders()).hasSize(3);
	}

	@Test
	void callsWithSeveralKeysRemoveMoreUnusedRowsThanTheyAdd() {
		insertUnusedRows(600);
		buy(this.jdbc, cart(512), Thread::yield);
		assertThat(unusedRows()).isEmpty();
	}

	@Test
	void callWithSeveralKeysCreatesTheTable() {
		this.sql.execute("drop table distributed_lock_fence");
		buy(this.jdbc, cart(3), Thread::yield);
		assertThat(holders()).hasSize(3);
	}

	@Test
	void keyThatTheCallerHasFencedKeepsItsHolder() {
		try (LockLease outer = this.jdbc.locks().acquire(cart(3).get(1))) {
			List<Long> before = holders();
			buy(this.jdbc, cart(3), Thread::yield);
			assertThat(holders()).hasSize(3).containsAll(before);
			this.jdbc.transaction().executeWithoutResult((status) -> this.jdbc.balances.write(1, 2));
		}
		assertThat(balance()).isEqualTo(2);
	}

	private static List<String> record(Instance instance) {
		List<String> sent = new CopyOnWriteArrayList<>();
		SqlFilter recorder = (connection, text) -> {
			sent.add(text);
			return text;
		};
		instance.parser = recorder;
		return sent;
	}

	private List<Long> holders() {
		return this.sql.queryForList("select holder from distributed_lock_fence", Long.class);
	}

	/**
	 * Create the rows of a cart, with fencing tokens that any holder exceeds.
	 */
	private List<String> idsInTheOrderOfTheKeys(int keys) {
		List<String> ids = new ArrayList<>();
		// The rows are created backwards, so that their place in the table is no help
		IntStream.range(0, keys).forEach((i) -> {
			pass(this.jdbc, cart(keys).get(keys - 1 - i));
			ids.add(0, this.sql.queryForObject("select lock_id from distributed_lock_fence where token > 0",
					String.class));
			this.sql.update("update distributed_lock_fence set token = 0 where token > 0");
		});
		return ids;
	}

	private List<String> freeRows(List<String> ids) {
		List<String> free = this.sql.queryForList(
				"select lock_id from distributed_lock_fence where holder <> 0 for update skip locked", String.class);
		return ids.stream().filter(free::contains).toList();
	}

	private static void lockRow(Connection connection, String id) {
		try (PreparedStatement lock = connection
			.prepareStatement("select * from distributed_lock_fence where lock_id = ? for update")) {
			connection.setAutoCommit(false);
			lock.setString(1, id);
			lock.execute();
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

}

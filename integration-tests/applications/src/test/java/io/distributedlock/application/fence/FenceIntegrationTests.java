package io.distributedlock.application.fence;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.SqlFilter;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import org.hibernate.resource.jdbc.spi.PhysicalConnectionHandlingMode;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.AdditionalAnswers;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.mock;

/**
 * The contract of the fence, on H2. Subclasses run it on other databases.
 */
@TestInstance(Lifecycle.PER_CLASS)
@Timeout(120)
class FenceIntegrationTests {

	private static final String MODES_FOR_JTA = ".*_(AFTER_STATEMENT|BEFORE_TRANSACTION_COMPLETION)";

	static final LockSpec WALLET = LockSpec.of("wallet", 1).withFenced(true);

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private @Nullable DatabaseServer server;

	String url;

	JdbcTemplate sql;

	/**
	 * Has one connection, so a fence that needed two would stall.
	 */
	Instance jdbc;

	Instance jpa;

	@Nullable DatabaseServer startDatabase(Path directory) throws Exception {
		return null;
	}

	boolean endsStalledSessions() {
		return this.server != null;
	}

	/**
	 * Return a query for those settings of a session that the fence might change.
	 */
	String settings() {
		return "select * from information_schema.settings where setting_name = 'QUERY_TIMEOUT'";
	}

	@BeforeAll
	void start(@TempDir Path directory) throws Exception {
		this.server = startDatabase(directory);
		this.url = (this.server != null) ? this.server.url() : "jdbc:h2:mem:fence;DB_CLOSE_DELAY=-1;LOCK_TIMEOUT=500";
		this.sql = new JdbcTemplate(new DriverManagerDataSource(this.url));
		this.sql.execute("create table Wallet (id bigint primary key, cents bigint not null)");
		this.sql.execute("insert into Wallet values (1, 0)");
		this.jdbc = new Instance(this.url, false, 1);
		this.jpa = new Instance(this.url, true, 2);
		this.jdbc.wallets().deposit(1, 0);
	}

	@AfterAll
	void stop() throws Exception {
		this.threads.shutdownNow();
		Stream.of(this.jdbc, this.jpa).filter((each) -> each != null).forEach(Instance::close);
		if (this.server != null) {
			this.server.stop();
		}
	}

	@BeforeEach
	void reset() {
		this.sql.update("update Wallet set cents = 0");
		this.sql.update("delete from distributed_lock_fence");
		this.jdbc.reset();
		this.jpa.reset();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void formerHolderCannotCommitBetweenTheReadAndTheWriteOfItsSuccessor(boolean formerHasJpa) {
		Instance former = formerHasJpa ? this.jpa : this.jdbc;
		Instance successor = formerHasJpa ? this.jdbc : this.jpa;
		CompletableFuture<Boolean> hasRead = new CompletableFuture<>();
		CompletableFuture<Boolean> overtaken = new CompletableFuture<>();
		former.afterRead = (balance) -> {
			hasRead.complete(true);
			overtaken.join();
		};
		CompletableFuture<Void> first = run(() -> former.wallets().deposit(1, 100));
		CompletableFuture.anyOf(hasRead, first).join();
		successor.afterRead = (balance) -> {
			overtaken.complete(true);
			assertThat(catchThrowable(first::join)).hasCauseInstanceOf(LockLostException.class);
		};
		successor.wallets().deposit(1, 1);
		assertThat(balance()).isOne();
	}

	@ParameterizedTest
	@CsvSource({ "false, READ_COMMITTED", "false, REPEATABLE_READ", "false, SERIALIZABLE", "true, READ_COMMITTED",
			"true, REPEATABLE_READ", "true, SERIALIZABLE" })
	void snapshotHidesNoSuccessor(boolean formerHasJpa, Isolation isolation) {
		Instance former = formerHasJpa ? this.jpa : this.jdbc;
		Instance successor = formerHasJpa ? this.jdbc : this.jpa;
		TransactionTemplate transaction = former.transaction();
		transaction.setIsolationLevel(isolation.value());
		try (LockLease lease = former.locks().acquire(WALLET)) {
			transaction.executeWithoutResult((status) -> former.balances.write(1, former.balances.read(1) + 1));
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> transaction.executeWithoutResult((status) -> {
					former.balances.write(1, former.balances.read(1) + 100);
					pass(successor, WALLET);
				}));
		}
		assertThat(balance()).isOne();
	}

	@Test
	void innerTransactionIsCheckedAndBlocksNoOuterOne() {
		TransactionTemplate inner = this.jpa.transaction();
		inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		this.jpa.afterRead = (balance) -> inner.executeWithoutResult((status) -> this.jpa.balances.read(1));
		this.jpa.wallets().deposit(1, 1);
		this.jpa.afterRead = (balance) -> {
			pass(this.jdbc, WALLET);
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> inner.executeWithoutResult((status) -> this.jpa.balances.write(1, 100)));
		};
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.jpa.wallets().deposit(1, 10));
		assertThat(balance()).isOne();
	}

	@Test
	void readOnlyTransactionWorksButCommitsNoWriteOfAFormerHolder() {
		TransactionTemplate readOnly = this.jdbc.transaction();
		readOnly.setReadOnly(true);
		try (LockLease lease = this.jdbc.locks().acquire(WALLET)) {
			assertThat(readOnly.<Long>execute((status) -> this.jdbc.balances.read(1))).isZero();
			pass(this.jpa, WALLET);
			// Only some drivers refuse the write
			assertThat(
					catchThrowable(() -> readOnly.executeWithoutResult((status) -> this.jdbc.balances.write(1, 100))))
				.isInstanceOfAny(LockLostException.class, DataAccessException.class);
		}
		assertThat(balance()).isZero();
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void readOnlyTransactionOnThePrimaryIsNotTakenForOneOnAReplica(CapturedOutput output) {
		TransactionTemplate readOnly = this.jdbc.transaction();
		readOnly.setReadOnly(true);
		try (LockLease lease = this.jdbc.locks().acquire(WALLET)) {
			long balance = readOnly.execute((status) -> this.jdbc.balances.read(1));
			this.jdbc.transaction().executeWithoutResult((status) -> this.jdbc.balances.write(1, balance + 1));
		}
		assertThat(balance()).isOne();
		assertThat(output).doesNotContain("read from a replica");
	}

	@Test
	void missingRowRefusesTheCommit() {
		this.jdbc.afterRead = (balance) -> this.sql.update("delete from distributed_lock_fence");
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.jdbc.wallets().deposit(1, 100));
		assertThat(balance()).isZero();
	}

	@Test
	void keysThatDifferInCaseOrAtTheirEndHaveTheirOwnRows() {
		String start = "k".repeat(LockSpec.MAX_KEY_LENGTH - 2);
		try (LockLease lease = this.jdbc.locks().acquire(WALLET.withKey(start + "a"))) {
			Stream.of("A", "a ", "ä").forEach((end) -> pass(this.jpa, WALLET.withKey(start + end)));
			this.jdbc.transaction().executeWithoutResult((status) -> this.jdbc.balances.write(1, 1));
		}
		assertThat(balance()).isOne();
	}

	@Test
	void newKeysRemoveUnusedRows() {
		insertUnusedRows(100);
		IntStream.range(0, 33).forEach((i) -> pass(this.jdbc, WALLET.withKey(i)));
		assertThat(this.sql.queryForObject("select count(*) from distributed_lock_fence", Integer.class)).isEqualTo(33);
	}

	@ParameterizedTest
	@ValueSource(strings = { "never", "checked", "unchecked", "server" })
	@Tag("full")
	void cleanupSkipsALockedRowEvenIfCommentsAndSeveralStatementsAreRefused(String refusal) throws Exception {
		refuse(".*(;|/\\*).*", refusal);
		insertUnusedRows(300);
		try (Connection stalled = this.sql.getDataSource().getConnection()) {
			stalled.setAutoCommit(false);
			stalled.createStatement().execute("select * from distributed_lock_fence where lock_id = 'old0' for update");
			// A cleanup that waited would end in a timeout, and remove nothing
			IntStream.range(0, 32).forEach((i) -> pass(this.jdbc, WALLET.withKey(i)));
			assertThat(unusedRows()).hasSize(300 - 256);
			IntStream.range(32, 64).forEach((i) -> pass(this.jdbc, WALLET.withKey(i)));
			assertThat(unusedRows()).containsExactly("old0");
			stalled.rollback();
		}
	}

	@ParameterizedTest
	@ValueSource(strings = { "checked", "unchecked", "server", "fatal" })
	@ExtendWith(OutputCaptureExtension.class)
	void refusedCleanupFailsNoCallAndSaysOnceWhichRowsToDelete(String refusal, CapturedOutput output) {
		insertUnusedRows(300);
		refuse(".*delete.*", refusal);
		IntStream.range(0, 64).forEach((i) -> pass(this.jdbc, WALLET.withKey(i)));
		assertThat(unusedRows()).hasSize(300);
		assertThat(output).containsOnlyOnce("the table grows");
		String warning = output.getAll().substring(output.getAll().indexOf("the table grows"));
		assertThat(warning).contains("unparsable");
		String advised = warning.split("\"")[1];
		assertThat(List.of(this.sql.update(advised), this.sql.update(advised))).containsExactly(256, 300 - 256);
		assertThat(unusedRows()).isEmpty();
	}

	void refuse(String pattern, String refusal) {
		this.jdbc.parser = refusing(pattern, refusal);
	}

	private static SqlFilter refusing(String pattern, String refusal) {
		return (connection, text) -> switch (text.matches(pattern) ? refusal : "never") {
			case "checked" -> throw new SQLException("unparsable");
			case "unchecked" -> throw new IllegalArgumentException("unparsable");
			case "fatal" -> {
				// Druid discards a connection to MySQL if a privilege is missing
				SQLException failure = new SQLException(connection.isClosed() ? "closed" : "unparsable", "42501");
				connection.close();
				throw failure;
			}
			case "server" -> "unparsable";
			default -> text;
		};
	}

	void insertUnusedRows(int count) {
		this.sql.batchUpdate("insert into distributed_lock_fence values (?, 0, 0, 1)",
				IntStream.range(0, count).mapToObj((i) -> new Object[] { "old" + i }).toList());
	}

	List<String> unusedRows() {
		return this.sql.queryForList("select lock_id from distributed_lock_fence where used_at = 1", String.class);
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.MATCH_NONE, names = MODES_FOR_JTA)
	@Tag("full")
	void programThatKeepsItsLockNoticesNothingOfTheFence(PhysicalConnectionHandlingMode mode) throws Exception {
		try (Comparison comparison = new Comparison(this.url, mode, settings())) {
			List<String> all = new ArrayList<>();
			for (Map.Entry<String, Runnable> program : comparison.programs().entrySet()) {
				for (boolean openInView : List.of(false, true)) {
					List<String> without = comparison.run(program.getValue(), false, openInView);
					assertThat(comparison.run(program.getValue(), true, openInView))
						.as("%s, open in view: %s", program.getKey(), openInView)
						.isEqualTo(without);
					all.addAll(without);
				}
			}
			assertThat(comparison.fenceStatements()).isPositive();
			assertThat(all).contains("@PostUpdate", "commit", "rollback", "[new in version 1, audit in version 0]");
		}
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.MATCH_ALL, names = MODES_FOR_JTA)
	@Tag("full")
	void modeThatReturnsTheConnectionBeforeTheCommitIsRefusedBeforeTheCodeRuns(PhysicalConnectionHandlingMode mode) {
		try (Comparison comparison = new Comparison(this.url, mode, settings())) {
			List<String> runs = new ArrayList<>();
			for (int call = 0; call < 2; call++) {
				assertThatIllegalStateException().isThrownBy(() -> comparison.lock(() -> runs.add("fenced"), true))
					.withMessageContainingAll("Lock 'note' is fenced", "hibernate.connection.handling_mode");
			}
			comparison.lock(() -> runs.add("plain"), false);
			assertThat(runs).containsExactly("plain");
		}
	}

	@Test
	@Tag("full")
	void modeThatHibernateIgnoresIsNotRefused() throws Exception {
		try (Comparison comparison = new Comparison(this.url,
				PhysicalConnectionHandlingMode.DELAYED_ACQUISITION_AND_RELEASE_AFTER_STATEMENT, settings(), false)) {
			assertThat(comparison.run(comparison.programs().get("update"), true, false)).contains("failure: none",
					"[new in version 1]");
			assertThat(comparison.fenceStatements()).isPositive();
		}
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	@Tag("full")
	void refusalIsARollbackToEachListener(boolean withJpa) {
		Instance former = withJpa ? this.jpa : this.jdbc;
		List<Object> ends = new ArrayList<>();
		former.afterRollback = () -> ends.add("listener");
		former.afterRead = (balance) -> {
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public void afterCompletion(int status) {
					ends.add(status);
				}

			});
			pass(withJpa ? this.jdbc : this.jpa, WALLET);
		};
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> former.wallets().deposit(1, 100));
		assertThat(ends).containsExactly(TransactionSynchronization.STATUS_ROLLED_BACK, "listener");
		assertThat(former.locks().inspect(WALLET).held()).isFalse();
		assertThat(balance()).isZero();
	}

	@Test
	@Tag("full")
	void callersThatOutnumberTheConnectionsSucceedWithTheLockOnTheOutermostMethod() {
		// Each caller has a key of its own, so only the pool makes them wait
		List<CompletableFuture<Void>> calls = IntStream.range(0, 30)
			.mapToObj((i) -> run(() -> this.jpa.locks()
				.execute(WALLET.withKey(i), (outermost) -> this.jpa.transaction().execute((status) -> {
					this.jpa.balances.read(1);
					return this.jpa.locks()
						.execute(WALLET.withKey(i),
								(inner) -> this.jpa.sql.update("update Wallet set cents = cents + 1"));
				}))))
			.toList();
		calls.forEach(CompletableFuture::join);
		assertThat(balance()).isEqualTo(30);
	}

	@Test
	void commitKeepsTheRowOfALongHolder() {
		this.jdbc.afterRead = (balance) -> this.sql.update("update distributed_lock_fence set used_at = 1");
		this.jdbc.wallets().deposit(1, 1);
		assertThat(this.sql.queryForObject("select used_at from distributed_lock_fence", Long.class)).isGreaterThan(1);
	}

	@Test
	@Tag("full")
	void holderThatStallsAfterItsCheckDelaysItsSuccessorForALimitedTime() {
		assertLimitedStall(this.jdbc, this.jpa);
	}

	@Test
	@Tag("full")
	void holderThatStallsInTheCommitOfHibernateDelaysItsSuccessorForALimitedTime() {
		assertLimitedStall(this.jpa, this.jdbc);
	}

	private void assertLimitedStall(Instance former, Instance successor) {
		CompletableFuture<Boolean> checked = new CompletableFuture<>();
		CompletableFuture<Boolean> resumed = new CompletableFuture<>();
		former.afterCheck = () -> {
			checked.complete(true);
			resumed.join();
		};
		CompletableFuture<Void> first = run(() -> former.wallets().deposit(1, 100));
		CompletableFuture.anyOf(checked, first).join();
		Throwable refusal = catchThrowable(() -> successor.wallets().deposit(1, 1));
		resumed.complete(true);
		Throwable failure = catchThrowable(first::join);
		if (endsStalledSessions()) {
			assertThat(refusal).isNull();
			assertThat(failure).isNotNull();
			assertThat(balance()).isOne();
		}
		else {
			assertThat(refusal).isInstanceOf(LockNotAcquiredException.class);
			assertThat(balance()).isEqualTo(100);
		}
	}

	@Test
	@Tag("full")
	void waitForALockedRowIsLimited() throws Exception {
		this.jdbc.wallets().deposit(1, 1);
		try (Connection stalled = this.sql.getDataSource().getConnection()) {
			stalled.setAutoCommit(false);
			stalled.createStatement().execute("select * from distributed_lock_fence for update");
			assertThatExceptionOfType(LockNotAcquiredException.class)
				.isThrownBy(() -> this.jpa.wallets().deposit(1, 1));
			stalled.rollback();
		}
		this.jpa.wallets().deposit(1, 1);
		assertThat(balance()).isEqualTo(2);
	}

	@Test
	void instancesThatDoNotExcludeEachOtherLoseNoUpdate() {
		AtomicInteger commits = new AtomicInteger();
		List<CompletableFuture<Void>> both = Stream.of(this.jdbc, this.jpa).map((instance) -> run(() -> {
			for (int i = 0; i < 60; i++) {
				Throwable failure = catchThrowable(() -> instance.wallets().deposit(1, 1));
				if (failure == null) {
					commits.incrementAndGet();
				}
			}
		})).toList();
		assertThat(both).allSatisfy((each) -> assertThat(each).succeedsWithin(Duration.ofSeconds(100)));
		assertThat(balance()).isPositive().isEqualTo(commits.get());
	}

	/**
	 * A row with a higher fencing token is what a lock token meets after a snapshot has
	 * brought it back, or after the clock of Redis was set back.
	 */
	@ParameterizedTest
	@ValueSource(longs = { 1, 3_600_000_000L })
	void lockTokenIsRefusedAfterALaterHolderButTheNextOneIsNot(long ahead) {
		LockStore redis = mock(LockStore.class, AdditionalAnswers.delegatesTo(new MemoryLockStore()));
		willReturn("redis").given(redis).mode();
		// With this option, an update does not count a row that it leaves unchanged
		String options = this.url.matches("jdbc:(mysql|mariadb).*") ? "&useAffectedRows=true" : "";
		try (Instance editors = new Instance(this.url + options, false, 1, redis)) {
			LockToken ended = edit(editors);
			save(editors, ended);
			save(editors, ended);
			this.sql.update("update distributed_lock_fence set holder = 7, token = token + ?", ahead);
			assertThatExceptionOfType(InvalidLockTokenException.class).isThrownBy(() -> save(editors, ended))
				.withMessageContaining("a later holder has passed its fence");
			assertThat(balance()).isEqualTo(2);
			assertThat(this.sql.queryForObject("select holder from distributed_lock_fence", Long.class)).isEqualTo(7);
			save(editors, edit(editors));
			assertThat(balance()).isEqualTo(3);
		}
	}

	@ParameterizedTest
	@ValueSource(ints = { 0, 1, 2 })
	void successorOnOneKeyOfACallRefusesItsCommit(int lost) {
		List<LockSpec> cart = cart(3);
		assertThatExceptionOfType(LockLostException.class)
			.isThrownBy(() -> buy(this.jpa, cart, () -> pass(this.jdbc, cart.get(lost))))
			.satisfies((ex) -> assertThat(ex.getKey()).isEqualTo(cart.get(lost).key()));
		assertThat(balance()).isZero();
	}

	@Test
	void cleanupThatClosesTheConnectionFailsNoCallWithSeveralKeys() {
		try (Instance fresh = new Instance(this.url, false, 1)) {
			fresh.parser = refusing(".*delete.*", "fatal");
			buy(fresh, cart(130), Thread::yield);
		}
		assertThat(balance()).isOne();
	}

	/**
	 * Return the locks of products, in the order of their keys.
	 */
	static List<LockSpec> cart(int size) {
		return IntStream.range(0, size).mapToObj((i) -> LockSpec.of("product", 1000 + i).withFenced(true)).toList();
	}

	/**
	 * Add a cent to the balance under several locks.
	 */
	static void buy(Instance instance, List<LockSpec> cart, Runnable afterWrite) {
		try (LockLeases leases = instance.locks().acquireAll(cart)) {
			instance.transaction().executeWithoutResult((status) -> {
				instance.balances.write(1, instance.balances.read(1) + 1);
				afterWrite.run();
			});
		}
	}

	private static LockToken edit(Instance instance) {
		return instance.locks()
			.execute(WALLET.withFenced(false).withWaitTime(Duration.ZERO),
					(lease) -> lease.toLockToken(Duration.ofMinutes(5)));
	}

	private static void save(Instance instance, LockToken token) {
		instance.locks().execute(WALLET.withFenced(false), token, (lease) -> {
			instance.wallets().deposit(1, 1);
			return "saved";
		});
	}

	/**
	 * Let an instance pass the fence of a lock, and do nothing else.
	 */
	void pass(Instance instance, LockSpec lock) {
		run(() -> instance.locks().acquire(lock).release()).join();
	}

	CompletableFuture<Void> run(Runnable work) {
		return CompletableFuture.runAsync(work, this.threads);
	}

	long balance() {
		return this.sql.queryForObject("select cents from Wallet", Long.class);
	}

}

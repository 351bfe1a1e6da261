package io.distributedlock.transaction.fence;

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.UUID;

import javax.sql.DataSource;

import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests which statements the fence sends to a cluster with several writable nodes. H2
 * poses as a node of MySQL. The module {@code integration-tests/applications} has the
 * tests on a real cluster.
 */
class ClusterWriteTests {

	private static final LockSpec LOCK = LockSpec.of("wallet", 1).withFenced(true);

	private static final String CLUSTER_WRITE = "update distributed_lock_fence force index (primary) set used_at";

	private final DataSource database = new DriverManagerDataSource(
			"jdbc:h2:mem:%s;DB_CLOSE_DELAY=-1;MODE=MySQL".formatted(UUID.randomUUID()));

	private final JdbcTemplate sql = new JdbcTemplate(this.database);

	private final JdbcTransactionManager manager = new JdbcTransactionManager(pose(DataSource.class, this.database));

	private final TransactionTemplate transaction = new TransactionTemplate(this.manager);

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final List<String> sent = new ArrayList<>();

	private final Queue<SQLException> failures = new ArrayDeque<>();

	@AfterEach
	void stop() {
		this.context.close();
		this.sql.execute("shutdown");
	}

	@ParameterizedTest
	@CsvSource({ "wsrep_on, ON", "group_replication_single_primary_mode, OFF" })
	void clusterGetsOneMoreStatementWhichAlwaysChangesTheRow(String variable, String value) {
		start(variable, value);
		try (LockLease lease = locks().acquire(LOCK)) {
			// The commits follow the announcement within the same second
			for (int i = 0; i < 3; i++) {
				long before = usedAt();
				commit(Thread::yield);
				assertThat(usedAt()).isNotEqualTo(before);
			}
		}
		assertThat(statementsOfACall()).hasSize(3).last().asString().startsWith(CLUSTER_WRITE);
	}

	@ParameterizedTest
	@CsvSource({ "wsrep_on, OFF", "group_replication_single_primary_mode, ON", "autocommit, ON" })
	void serverWithoutOtherWritableNodesGetsOnlyTheAnnouncementAndTheCheck(String variable, String value) {
		start(variable, value);
		assertThat(statementsOfACall()).satisfiesExactly((first) -> assertThat(first).contains("set holder = ?"),
				(second) -> assertThat(second).endsWith("lock in share mode"));
	}

	@Test
	void serverThatRefusesTheQuestionCountsAsASingleOne() {
		start("wsrep_on", "ON");
		this.sql.execute("drop table variables");
		assertThat(statementsOfACall()).hasSize(2);
	}

	@Test
	void neitherAReadOnlyNorAnInnerTransactionChangesTheRow() {
		start("wsrep_on", "ON");
		this.transaction.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		try (LockLease lease = locks().acquire(LOCK)) {
			commit(() -> {
				commit(Thread::yield);
				assertThat(this.sent).noneMatch((text) -> text.startsWith(CLUSTER_WRITE));
			});
			this.transaction.setReadOnly(true);
			commit(Thread::yield);
		}
		assertThat(this.sent).filteredOn((text) -> text.startsWith(CLUSTER_WRITE)).hasSize(1);
	}

	@ParameterizedTest
	@CsvSource({ "3101, Plugin instructed the server to rollback the current transaction",
			"1180, Got error 149 \"Lock deadlock; Retry transaction\" during COMMIT" })
	void announcementIsRepeatedUntilTheNodeHasCaughtUp(int code, String message) {
		start("wsrep_on", "ON", "distributed-lock.fence.timeout=1m");
		this.failures.addAll(Collections.nCopies(10, new SQLException(message, "HY000", code)));
		locks().executeWithoutResult(LOCK, (_) -> commit(Thread::yield));
		assertThat(this.failures).isEmpty();
		assertThat(usedAt()).isPositive();
	}

	@Test
	@Tag("full")
	void callIsRefusedIfTheNodeDoesNotCatchUpInTime() {
		start("wsrep_on", "ON", "distributed-lock.fence.timeout=1s");
		this.failures.addAll(Collections.nCopies(1000, new SQLException("Rejected", "HY000", 3101)));
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> locks().acquire(LOCK));
		assertThat(locks().inspect(LOCK).held()).isFalse();
	}

	private void start(String variable, String value, String... properties) {
		new ResourceDatabasePopulator(new ClassPathResource(Database.H2.schema())).execute(this.database);
		this.sql.execute("create table variables (name varchar, setting varchar)");
		this.sql.update("insert into variables values (?, ?)", variable, value);
		TestPropertyValues.of("distributed-lock.store=memory").and(properties).applyTo(this.context);
		this.context.registerBean(JdbcTransactionManager.class, () -> this.manager);
		this.context.register(DistributedLockAutoConfiguration.class);
		this.context.refresh();
	}

	/**
	 * Return the statements of a call whose key has a row already.
	 */
	private List<String> statementsOfACall() {
		for (int i = 0; i < 2; i++) {
			this.sent.clear();
			locks().executeWithoutResult(LOCK, (_) -> commit(Thread::yield));
		}
		return this.sent;
	}

	private void commit(Runnable work) {
		this.transaction.executeWithoutResult((_) -> work.run());
	}

	private long usedAt() {
		return this.sql.queryForObject("select used_at from distributed_lock_fence", Long.class);
	}

	private LockOperations locks() {
		return this.context.getBean(LockOperations.class);
	}

	private <T> T pose(Class<T> type, Object target) {
		ProxyFactory proxy = new ProxyFactory(type, (MethodInterceptor) this::intercept);
		proxy.setTarget(target);
		return type.cast(proxy.getProxy());
	}

	private Object intercept(MethodInvocation call) throws Throwable {
		String method = call.getMethod().getName();
		if (method.equals("prepareStatement") || method.equals("executeQuery")) {
			call.getArguments()[0] = receive((String) call.getArguments()[0]);
		}
		return switch (method) {
			case "getDatabaseProductName" -> "MySQL";
			case "getConnection" -> pose(Connection.class, call.proceed());
			case "getMetaData" -> pose(DatabaseMetaData.class, call.proceed());
			case "createStatement" -> pose(Statement.class, call.proceed());
			default -> call.proceed();
		};
	}

	/**
	 * Record a statement, and translate it for H2.
	 */
	private String receive(String text) throws SQLException {
		this.sent.add(text);
		if (text.contains("set holder") && !this.failures.isEmpty()) {
			throw this.failures.remove();
		}
		return text.replace("show variables like", "select * from variables where name =")
			.replace("lock in share mode", "for update")
			.replace(" force index (primary) set used_at = if(", " set used_at = casewhen(")
			.replaceAll("^(delete fence|select 1 from dual).*", "select 1 where false");
	}

}

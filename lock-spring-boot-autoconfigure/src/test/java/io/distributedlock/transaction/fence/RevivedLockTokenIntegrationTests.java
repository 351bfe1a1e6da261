package io.distributedlock.transaction.fence;

import java.time.Duration;
import java.util.UUID;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the fence with a lock token that a snapshot of Redis has brought back.
 */
@Tag("full")
@Tag("boot-neutral")
class RevivedLockTokenIntegrationTests {

	private static final LockSpec RECORD = LockSpec.of("record", 1).withWaitTime(Duration.ofSeconds(60));

	private final RedisServerProcess redis = RedisServerProcess.start();

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final DriverManagerDataSource source = new DriverManagerDataSource(
			"jdbc:h2:mem:%s;DB_CLOSE_DELAY=-1".formatted(UUID.randomUUID()));

	private final JdbcTemplate sql = new JdbcTemplate(this.source);

	private final JdbcTransactionManager manager = new JdbcTransactionManager(this.source);

	private final LockOperations locks;

	RevivedLockTokenIntegrationTests() {
		TestPropertyValues
			.of("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + this.redis.port(),
					"distributed-lock.response-timeout=30s")
			.applyTo(this.context);
		this.context.registerBean(JdbcTransactionManager.class, () -> this.manager);
		this.context.register(DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.locks = this.context.getBean(LockOperations.class);
		this.sql.execute("create table record (text varchar(20)); insert into record values ('')");
	}

	@AfterEach
	void stop() {
		this.context.close();
		this.redis.close();
	}

	@Test
	void endedLockTokenDoesNotOverwriteTheNextEditor() {
		LockToken first = open();
		save(first, "draft");
		this.redis.cli("SAVE");
		this.locks.release(RECORD, first);
		LockToken second = open();
		save(second, "new");
		this.locks.release(RECORD, second);
		this.redis.restart();
		assertThatExceptionOfType(InvalidLockTokenException.class).isThrownBy(() -> save(first, "old"))
			.withMessageContainingAll("'record::1'", "a later holder has passed its fence");
		assertThat(text()).isEqualTo("new");
		save(open(), "later");
		assertThat(text()).isEqualTo("later");
	}

	private LockToken open() {
		return this.locks.execute(RECORD, (lease) -> lease.toLockToken(Duration.ofMinutes(5)));
	}

	private void save(LockToken token, String text) {
		this.locks.execute(RECORD.withFenced(true), token, (lease) -> new TransactionTemplate(this.manager)
			.execute((status) -> this.sql.update("update record set text = ?", text)));
	}

	private String text() {
		return this.sql.queryForObject("select text from record", String.class);
	}

}

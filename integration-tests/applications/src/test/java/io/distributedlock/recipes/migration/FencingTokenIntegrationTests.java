package io.distributedlock.recipes.migration;

import java.util.function.LongConsumer;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.redisson.api.RFencedLock;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the manual for a row that stores Redisson's fencing token, and rejects a write
 * with a lower one.
 */
@Tag("full")
@Tag("boot-neutral")
class FencingTokenIntegrationTests {

	@RegisterExtension
	static final SharedRedis redis = new SharedRedis();

	private static final LockSpec WALLET = LockSpec.of("wallet", 1);

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTemplate sql = new JdbcTemplate(this.database);

	private final AnnotationConfigApplicationContext instance = redis.newInstance();

	private LockOperations locks;

	private Runnable lastWriteWithBothTokens;

	@BeforeEach
	void start() {
		Pages.tablesSay("`lease.fencingToken()`. It is far higher than Redisson's token, and would lock older "
				+ "instances out. Store it in a new column, and check both in the first deployment.");
		this.sql.execute("create table wallet (deposits int, token bigint, new_token bigint)");
		this.sql.update("insert into wallet values (0, 0, 0)");
		this.instance.refresh();
		this.locks = this.instance.getBean(LockOperations.class);
	}

	@AfterEach
	void stop() {
		this.instance.close();
		this.database.shutdown();
	}

	@Test
	void newColumnLetsEachVersionDepositThroughBothDeploymentsAndTheirRollback() {
		depositWithTheOldLock();
		depositWithBothLocks();
		depositWithTheNewLock("new_token");
		depositWithBothLocks();
		depositWithTheOldLock();
		assertThat(deposits()).isEqualTo(5);
	}

	@Test
	void oldColumnLocksOlderInstancesOut() {
		depositWithTheNewLock("token");
		depositWithTheOldLock();
		depositWithBothLocks();
		assertThat(deposits()).isOne();
	}

	@Test
	void lateWriteOfTheFirstDeploymentIsRejectedAfterAnOlderInstance() {
		depositWithBothLocks();
		depositWithTheOldLock();
		this.lastWriteWithBothTokens.run();
		assertThat(deposits()).isEqualTo(2);
	}

	@Test
	void lateWriteOfTheFirstDeploymentIsRejectedAfterANewerInstance() {
		depositWithBothLocks();
		depositWithTheNewLock("new_token");
		this.lastWriteWithBothTokens.run();
		assertThat(deposits()).isEqualTo(2);
	}

	private void depositWithTheOldLock() {
		withTheOldLock((token) -> deposit("token", token));
	}

	private void depositWithBothLocks() {
		this.locks.executeWithoutResult(WALLET, (lease) -> withTheOldLock((token) -> {
			long newToken = lease.fencingToken();
			this.lastWriteWithBothTokens = () -> this.sql.update("""
					update wallet set deposits = deposits + 1, token = ?, new_token = ?
					where token <= ? and new_token <= ?""", token, newToken, token, newToken);
			this.lastWriteWithBothTokens.run();
		}));
	}

	private void depositWithTheNewLock(String column) {
		this.locks.executeWithoutResult(WALLET, (lease) -> deposit(column, lease.fencingToken()));
	}

	private void withTheOldLock(LongConsumer work) {
		RFencedLock lock = redis.redisson().getFencedLock("wallet:1");
		long token = lock.lockAndGetToken();
		try {
			work.accept(token);
		}
		finally {
			lock.unlock();
		}
	}

	private void deposit(String column, long token) {
		this.sql.update("update wallet set deposits = deposits + 1, %1$s = ? where %1$s <= ?".formatted(column), token,
				token);
	}

	private int deposits() {
		return this.sql.queryForObject("select deposits from wallet", Integer.class);
	}

}

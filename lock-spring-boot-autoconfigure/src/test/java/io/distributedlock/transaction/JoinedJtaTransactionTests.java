package io.distributedlock.transaction;

import java.util.UUID;

import io.agroal.api.AgroalDataSource;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import jakarta.transaction.TransactionManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests locks in a JTA transaction that has begun outside Spring.
 */
@Tag("internals")
class JoinedJtaTransactionTests {

	private static final LockSpec LOCK = LockSpec.of("stock");

	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private final JtaTransactionManager manager = Narayana.manager();

	private final AgroalDataSource pool = Narayana.pool("jdbc:h2:mem:" + UUID.randomUUID(), 1);

	private final JdbcTemplate sql = new JdbcTemplate(this.pool);

	@BeforeEach
	void connect() {
		TransactionPostProcessor processor = new TransactionPostProcessor(true, false,
				PlainTransactions.warningOfStaleReads());
		processor.postProcessBeforeInitialization(this.locks, "locks");
		processor.postProcessBeforeInitialization(this.manager, "manager");
		this.sql.execute("create table sale (id int)");
	}

	@AfterEach
	void stop() {
		this.locks.stop();
		this.pool.close();
	}

	@ParameterizedTest
	@CsvSource({ "1, true", "2, true", "1, false" })
	void lockIsKeptUntilTheEndOfTheTransactionAndThenReleased(int calls, boolean commit) throws Exception {
		TransactionManager jta = this.manager.getTransactionManager();
		jta.begin();
		try {
			for (int i = 0; i < calls; i++) {
				new TransactionTemplate(this.manager).executeWithoutResult((status) -> this.locks.execute(LOCK,
						(lease) -> this.sql.update("insert into sale values (1)")));
			}
			assertThat(this.locks.inspect(LOCK).held()).isTrue();
		}
		finally {
			if (commit) {
				jta.commit();
			}
			else {
				jta.rollback();
			}
		}
		assertThat(this.locks.inspect(LOCK).held()).isFalse();
		assertThat(this.sql.queryForObject("select count(*) from sale", Integer.class)).isEqualTo(commit ? calls : 0);
	}

}

package io.distributedlock.interceptor.remedies;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;

import io.distributedlock.LockNotAcquiredException;

import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * The table to which the beans of an {@link Installation} write their work.
 */
final class Journal {

	/**
	 * An entry that ends with this text is written, and then its method fails.
	 */
	static final String FAULTY = "faulty";

	private final JdbcTemplate sql;

	private final AtomicReference<Runnable> atNextWrite = new AtomicReference<>();

	Journal(JdbcTemplate sql) {
		this.sql = sql;
		sql.execute("create table journal (id bigint auto_increment primary key, entry varchar)");
	}

	void write(String entry) {
		Runnable interruption = this.atNextWrite.getAndSet(null);
		if (interruption != null) {
			interruption.run();
		}
		this.sql.update("insert into journal (entry) values (?)", entry);
		if (entry.endsWith(FAULTY)) {
			throw new ArithmeticException("The next step has failed");
		}
	}

	List<String> entries() {
		return this.sql.queryForList("select entry from journal order by id", String.class);
	}

	/**
	 * Run an action in the middle of the next method that writes.
	 */
	void atNextWrite(Runnable action) {
		this.atNextWrite.set(action);
	}

	/**
	 * Return whether a call keeps out another, which a second thread makes while the
	 * first is about to write. If it does, the other call is repeated afterwards.
	 */
	boolean excludes(Runnable call, Runnable other) {
		CompletableFuture<Throwable> outcome = new CompletableFuture<>();
		atNextWrite(() -> {
			Thread.ofPlatform().start(() -> outcome.complete(catchThrowable(other::run)));
			assertThat(outcome).succeedsWithin(Installation.PATIENCE);
		});
		call.run();
		assertThat(outcome).as("the call has written").isCompleted();
		if (outcome.join() == null) {
			return false;
		}
		assertThat(outcome.join()).isExactlyInstanceOf(LockNotAcquiredException.class);
		other.run();
		return true;
	}

}

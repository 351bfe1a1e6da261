package io.distributedlock.transaction.fence;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

import io.distributedlock.LockLeases;
import io.distributedlock.LockLostException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;

import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An instance that increments counters by reading and then writing them. A counter whose
 * name begins with {@code fenced} has a fenced lock. One with {@code cart} in its name
 * has three locks.
 */
public final class CountingApplication implements AutoCloseable {

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final JdbcTemplate database;

	private final JdbcTransactionManager manager;

	CountingApplication(String url, int redisPort) {
		DriverManagerDataSource source = new DriverManagerDataSource(url);
		this.database = new JdbcTemplate(source);
		this.manager = new JdbcTransactionManager(source);
		TestPropertyValues
			.of("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + redisPort,
					"distributed-lock.wait-time=60s", "distributed-lock.response-timeout=30s",
					"distributed-lock.fence.initialize-schema=always")
			.applyTo(this.context);
		this.context.registerBean(JdbcTransactionManager.class, () -> this.manager);
		this.context.register(DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
	}

	void increment(String counter, Duration ttl, Runnable afterRead) {
		LockSpec lock = LockSpec.of("counter", counter).withTtl(ttl).withFenced(counter.startsWith("fenced"));
		LockOperations locks = this.context.getBean(LockOperations.class);
		if (!counter.contains("cart")) {
			locks.execute(lock, (lease) -> readAndWrite(counter, afterRead));
			return;
		}
		// The counter's key is in the middle, and no other call has the others
		String own = counter + UUID.randomUUID();
		try (LockLeases leases = locks.acquireAll(List.of(lock.withKey("a" + own), lock, lock.withKey("z" + own)))) {
			readAndWrite(counter, afterRead);
		}
	}

	private Integer readAndWrite(String counter, Runnable afterRead) {
		return new TransactionTemplate(this.manager).execute((status) -> {
			int amount = this.database.queryForObject("select amount from counter where id = ?", Integer.class,
					counter);
			afterRead.run();
			return this.database.update("update counter set amount = ? where id = ?", amount + 1, counter);
		});
	}

	@Override
	public void close() {
		this.context.close();
	}

	/**
	 * Begin an increment for each line {@code <counter> <ttl>}, and finish it at the line
	 * {@code <counter>}. It waits after its read or, if the name of the counter ends with
	 * {@code commit}, after all checks of its commit.
	 */
	public static void main(String[] args) throws IOException {
		CountingApplication application = new CountingApplication(args[0], Integer.parseInt(args[1]));
		Map<String, CompletableFuture<Boolean>> signals = new ConcurrentHashMap<>();
		Runnable stop = () -> {
			System.out.println(Thread.currentThread().getName() + " waits");
			signals.get(Thread.currentThread().getName()).join();
		};
		application.manager.addListener(new TransactionExecutionListener() {

			@Override
			public void beforeCommit(TransactionExecution transaction) {
				if (Thread.currentThread().getName().endsWith("commit")) {
					stop.run();
				}
			}

		});
		BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
		for (String line = input.readLine(); line != null; line = input.readLine()) {
			String[] words = line.split(" ");
			if (words.length == 1) {
				signals.get(line).complete(true);
				continue;
			}
			signals.put(words[0], new CompletableFuture<>());
			new Thread(() -> application.report(words[0], Duration.parse(words[1]), stop), words[0]).start();
		}
		Runtime.getRuntime().halt(0);
	}

	private void report(String counter, Duration ttl, Runnable stop) {
		try {
			increment(counter, ttl, counter.endsWith("commit") ? Thread::yield : stop);
			System.out.println(counter + " ended: committed");
		}
		catch (LockLostException ex) {
			System.out.println(counter + " ended: " + ex.getMessage());
		}
	}

}

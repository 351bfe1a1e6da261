package io.distributedlock.transaction.fence;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.testsupport.JavaProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import org.h2.tools.Server;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.awaitility.Awaitility.await;

/**
 * Two JVMs increment counters with and without the fence, through the same faults. The
 * other JVM has read a counter when it loses its lock, and commits between the read and
 * the write of this one.
 */
@Tag("full")
@Timeout(240)
@Tag("boot-neutral")
class FenceFaultsIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(60);

	/**
	 * The holder does not renew during the test, so it never notices its loss.
	 */
	private static final Duration LONG_TTL = Duration.ofMinutes(30);

	private final Map<String, Integer> lostUpdates = new LinkedHashMap<>();

	private final Map<String, Boolean> committed = new LinkedHashMap<>();

	private JdbcTemplate database;

	private JavaProcess former;

	@Test
	void updatesAreLostOnlyWithoutTheFence() {
		try (JavaProcess h2 = JavaProcess.start(List.of("-Dh2.bindAddress=127.0.0.1"), Server.class, "-tcp", "-tcpPort",
				"0", "-ifNotExists"); ReplicatedRedis redis = ReplicatedRedis.start()) {
			String port = h2.awaitLine((line) -> line.contains("tcp://"), PATIENCE).replaceFirst(".*:(\\d+).*", "$1");
			String url = "jdbc:h2:tcp://127.0.0.1:%s/mem:faults;DB_CLOSE_DELAY=-1;LOCK_TIMEOUT=500".formatted(port);
			this.database = new JdbcTemplate(new DriverManagerDataSource(url));
			this.database.execute("create table counter (id varchar primary key, amount int)");
			try (JavaProcess other = JavaProcess.start(CountingApplication.class, url, "" + redis.master().port())) {
				this.former = other;
				runFaults(redis, url);
			}
		}
		// The commit guard notices a pause that ends before the commit begins
		assertThat(this.lostUpdates).containsOnly(entry("fenced-flush", 0), entry("fenced-cart-flush", 0),
				entry("plain-flush", 1), entry("fenced-pause-in-commit", 0), entry("fenced-cart-pause-in-commit", 0),
				entry("plain-pause-in-commit", 1), entry("fenced-pause", 0), entry("plain-pause", 0),
				entry("fenced-failover", 0), entry("fenced-cart-failover", 0), entry("plain-failover", 1));
	}

	private void runFaults(ReplicatedRedis redis, String url) {
		begin(LONG_TTL, "fenced-flush", "fenced-cart-flush", "plain-flush");
		// An instance checks its locks once when it has subscribed. Let that pass first.
		await().atMost(PATIENCE).until(() -> !List.of().equals(redis.master().cli("PUBSUB", "CHANNELS")));
		begin(LONG_TTL, "plain");
		assertThat(finish("plain")).isTrue();
		try (CountingApplication successor = new CountingApplication(url, redis.master().port())) {
			redis.master().flushAll();
			overtake(successor, "fenced-flush", "fenced-cart-flush", "plain-flush");
			String[] paused = { "fenced-pause-in-commit", "fenced-cart-pause-in-commit", "plain-pause-in-commit",
					"fenced-pause", "plain-pause" };
			begin(Duration.ofSeconds(4), paused);
			this.former.pause();
			await().atMost(PATIENCE)
				.until(() -> List.of().equals(redis.master().cli("KEYS", "lock:{counter::*pause*}")));
			overtake(successor, paused);
		}
		// The replica takes over without the locks that follow
		redis.replica().cli("REPLICAOF", "NO", "ONE");
		begin(LONG_TTL, "fenced-failover", "fenced-cart-failover", "plain-failover");
		redis.master().kill();
		try (CountingApplication successor = new CountingApplication(url, redis.replica().port())) {
			overtake(successor, "fenced-failover", "fenced-cart-failover", "plain-failover");
		}
	}

	private void begin(Duration ttl, String... counters) {
		for (String counter : counters) {
			this.database.update("insert into counter values (?, 0)", counter);
			this.former.send(counter + " " + ttl);
			this.former.awaitLine((counter + " waits")::equals, PATIENCE);
		}
	}

	private void overtake(CountingApplication successor, String... counters) {
		for (String counter : counters) {
			try {
				successor.increment(counter, LONG_TTL, () -> finish(counter));
			}
			catch (LockNotAcquiredException ex) {
				// H2 cannot end the session of a holder that has passed its check
				assertThat(counter).isIn("fenced-pause-in-commit", "fenced-cart-pause-in-commit");
				finish(counter);
				successor.increment(counter, LONG_TTL, () -> finish(counter));
			}
			int commits = finish(counter) ? 2 : 1;
			this.lostUpdates.put(counter, commits
					- this.database.queryForObject("select amount from counter where id = ?", Integer.class, counter));
		}
	}

	/**
	 * Let the former holder go on, and return whether it has committed.
	 */
	private boolean finish(String counter) {
		return this.committed.computeIfAbsent(counter, (key) -> {
			this.former.resume();
			this.former.send(counter);
			return this.former.awaitLine((line) -> line.startsWith(counter + " ended"), PATIENCE)
				.endsWith(": committed");
		});
	}

}

package io.distributedlock.application.fence;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import io.distributedlock.application.database.PostgresServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Prints the median time of a locked transaction with one read and one write, with and
 * without the fence. The locks are in memory, as the fence adds no request to Redis.
 * {@code -Dfence.calls} sets the number of calls of each kind.
 */
@EnabledIfSystemProperty(named = "fence.calls", matches = "\\d+")
class FenceCostTests {

	@Test
	void onH2() {
		measure("H2", "jdbc:h2:mem:cost");
	}

	@Test
	void onPostgres(@TempDir Path directory) throws Exception {
		measure("PostgreSQL", new PostgresServer(directory));
	}

	@Test
	void onMariaDb(@TempDir Path directory) throws Exception {
		measure("MariaDB", new MariaDbServer(directory));
	}

	private static void measure(String name, DatabaseServer server) throws Exception {
		try {
			measure(name, server.url());
		}
		finally {
			server.stop();
		}
	}

	private static void measure(String name, String url) {
		int calls = Integer.getInteger("fence.calls");
		LockSpec plain = LockSpec.of("wallet", 0);
		LockSpec fenced = plain.withFenced(true);
		AtomicLong keys = new AtomicLong();
		List<Supplier<LockSpec>> kinds = List.of(() -> plain, () -> fenced,
				() -> fenced.withKey(keys.incrementAndGet()));
		long[][] times = new long[kinds.size()][calls];
		try (Instance instance = new Instance(url, false, 1)) {
			instance.sql.execute("create table Wallet (id bigint primary key, cents bigint not null)");
			instance.sql.execute("insert into Wallet values (1, 0)");
			// The first half warms up. The kinds take turns, so that all meet the same
			// noise.
			for (int i = 0; i < 2 * calls; i++) {
				for (int kind = 0; kind < kinds.size(); kind++) {
					times[kind][i % calls] = time(instance, kinds.get(kind).get());
				}
			}
			assertThat(instance.balances.read(1)).isEqualTo(2L * calls * kinds.size());
		}
		System.out.printf("Fence cost on %s: plain %d us, fenced %d us, fenced with a new key %d us%n", name,
				median(times[0]), median(times[1]), median(times[2]));
	}

	private static long time(Instance instance, LockSpec lock) {
		long start = System.nanoTime();
		try (LockLease lease = instance.locks().acquire(lock)) {
			instance.transaction()
				.executeWithoutResult((status) -> instance.balances.write(1, instance.balances.read(1) + 1));
		}
		return System.nanoTime() - start;
	}

	private static long median(long[] nanos) {
		Arrays.sort(nanos);
		return nanos[nanos.length / 2] / 1000;
	}

}

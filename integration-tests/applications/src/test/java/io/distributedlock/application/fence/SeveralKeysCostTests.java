package io.distributedlock.application.fence;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import io.distributedlock.application.database.MySqlServer;
import io.distributedlock.application.database.PostgresServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Prints the median time of a fenced transaction with one read and one write, for 1, 10
 * and 100 keys, on databases that flush each commit to disk. The locks are in memory, as
 * in {@link FenceCostTests}. {@code -Dfence.calls} sets the number of calls of each size.
 */
@EnabledIfSystemProperty(named = "fence.calls", matches = "\\d+")
class SeveralKeysCostTests {

	private static final int CALLS = Integer.getInteger("fence.calls", 0);

	/**
	 * The number of different calls of each size, which repeat.
	 */
	private static final int CARTS = 50;

	private static final int[] SIZES = { 1, 10, 100 };

	@Test
	void onPostgres(@TempDir Path directory) throws Exception {
		measure("PostgreSQL", new PostgresServer(directory, true));
	}

	@Test
	void onMariaDb(@TempDir Path directory) throws Exception {
		measure("MariaDB", new MariaDbServer(directory, true));
	}

	@Test
	void onMySql(@TempDir Path directory) throws Exception {
		measure("MySQL", new MySqlServer(directory, true));
	}

	private static void measure(String name, DatabaseServer server) throws Exception {
		long[][] times = new long[SIZES.length][CALLS];
		try (Instance instance = new Instance(server.url(), false, 1)) {
			instance.sql.execute("create table Wallet (id bigint primary key, cents bigint not null)");
			instance.sql.execute("insert into Wallet values (1, 0)");
			// The first half warms up. The sizes take turns, so that all meet the same
			// noise.
			for (int i = 0; i < 2 * CALLS; i++) {
				if (i == CARTS && server instanceof PostgresServer) {
					// Autovacuum does this within a minute. Until then, PostgreSQL keeps
					// its plans for an empty table.
					instance.sql.execute("analyze distributed_lock_fence");
				}
				for (int size = 0; size < SIZES.length; size++) {
					times[size][i % CALLS] = time(instance, SIZES[size], i);
				}
			}
			System.out.printf("Fence cost on %s: 1 key %d us, 10 keys %d us, 100 keys %d us%n", name, median(times[0]),
					median(times[1]), median(times[2]));
			// A time means something only if each call has committed and used the fence
			assertThat(instance.balances.read(1)).isEqualTo(2L * CALLS * SIZES.length);
			assertThat(instance.sql.queryForObject("select count(*) from distributed_lock_fence", Integer.class))
				.isEqualTo(IntStream.of(SIZES).map((size) -> size * Math.min(2 * CALLS, CARTS)).sum());
		}
		finally {
			server.stop();
		}
	}

	private static long time(Instance instance, int size, int call) {
		List<LockSpec> locks = IntStream.range(0, size)
			.mapToObj((i) -> LockSpec.of("product-" + size, (call % CARTS) * size + i).withFenced(true))
			.toList();
		long start = System.nanoTime();
		try (LockLeases leases = instance.locks().acquireAll(locks)) {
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

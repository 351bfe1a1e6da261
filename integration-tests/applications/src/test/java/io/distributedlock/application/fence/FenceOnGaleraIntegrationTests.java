package io.distributedlock.application.fence;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

import io.distributedlock.LockLeases;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.GaleraCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.TransactionSystemException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;

/**
 * Tests the fence on Galera, with an instance on each of two writable nodes. A call adds
 * the next number to a ledger, so no rows of the application conflict, and a stale read
 * shows as a repeated number.
 */
@Tag("full")
@Tag("nightly")
@Tag("boot-neutral")
@Timeout(300)
class FenceOnGaleraIntegrationTests {

	private static GaleraCluster cluster;

	/**
	 * The first uses JDBC, and the second JPA.
	 */
	private static List<Instance> instances = List.of();

	private static int wallets;

	@BeforeAll
	static void start(@TempDir Path directory) throws Exception {
		cluster = new GaleraCluster(directory);
		// This URL also creates the database
		JdbcTemplate sql = new JdbcTemplate(new DriverManagerDataSource(cluster.url(0)));
		sql.execute("create table ledger (id bigint auto_increment primary key, wallet int, n int, key (wallet))");
		sql.execute("create table imported (id bigint auto_increment primary key, n int)");
		instances = List.of(new Instance(cluster.url(0), false, 2), new Instance(cluster.url(1), true, 2));
		for (Instance instance : instances) {
			book(instance, 0, 1, Thread::yield);
			numbers(0);
		}
	}

	@AfterAll
	static void stop() throws InterruptedException {
		try {
			instances.forEach(Instance::close);
		}
		finally {
			if (cluster != null) {
				cluster.stop();
			}
		}
	}

	@ParameterizedTest
	@CsvSource({ "0, 1", "1, 1", "0, 3", "1, 3" })
	void formerHolderCannotCommitOnANodeThatDoesNotKnowItsSuccessorYet(int node, int keys) {
		int wallet = ++wallets;
		Runnable successor = () -> {
			// The instances share no store, so the successor must find the announcement
			numbers(wallet);
			delayOtherNode(1 - node);
			book(instances.get(1 - node), wallet, keys, Thread::yield);
		};
		assertThatRuntimeException()
			.isThrownBy(() -> book(instances.get(node), wallet, keys, () -> elsewhere(successor)))
			.isInstanceOfAny(LockLostException.class, DataAccessException.class, TransactionSystemException.class);
		assertThat(numbers(wallet)).containsExactly(0);
	}

	@ParameterizedTest
	@CsvSource({ "0, 1", "1, 3" })
	void nextHolderSeesTheLastCommitOnANodeThatLags(int node, int keys) {
		int wallet = ++wallets;
		book(instances.get(node), wallet, keys, () -> delayOtherNode(node));
		book(instances.get(1 - node), wallet, keys, Thread::yield);
		assertThat(numbers(wallet)).containsExactly(0, 1);
	}

	private static void book(Instance instance, int wallet, int keys, Runnable afterRead) {
		List<LockSpec> specs = IntStream.range(0, keys)
			.mapToObj((i) -> LockSpec.of("wallet", wallet + "-" + i).withFenced(true))
			.toList();
		try (LockLeases leases = instance.locks().acquireAll(specs)) {
			instance.transaction().executeWithoutResult((_) -> {
				Integer next = instance.sql.queryForObject("select count(*) from ledger where wallet = ?",
						Integer.class, wallet);
				afterRead.run();
				instance.sql.update("insert into ledger (wallet, n) values (?, ?)", wallet, next);
			});
		}
	}

	/**
	 * Commit so much on one node that the other one applies later commits with a delay.
	 */
	private static void delayOtherNode(int node) {
		node(node).update("insert into imported (n) select seq from seq_1_to_20000");
	}

	/**
	 * Return the numbers of a wallet, once both nodes have caught up.
	 */
	private static List<Integer> numbers(int wallet) {
		String query = "select n from ledger where wallet = ? order by n";
		List<Integer> numbers = node(0).queryForList(query, Integer.class, wallet);
		assertThat(node(1).queryForList(query, Integer.class, wallet)).isEqualTo(numbers);
		return numbers;
	}

	private static JdbcTemplate node(int node) {
		String url = cluster.url(node).replace("createDatabaseIfNotExist=true", "sessionVariables=wsrep_sync_wait=7");
		return new JdbcTemplate(new DriverManagerDataSource(url));
	}

	private static void elsewhere(Runnable work) {
		CompletableFuture.runAsync(work, Thread.ofPlatform()::start).join();
	}

}

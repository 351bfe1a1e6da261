package io.distributedlock.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.Quirk;
import io.distributedlock.testsupport.QuirkyRedis;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ShardingProxy;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A server or an address on which locks cannot work is explained at startup.
 */
@Timeout(120)
class WrongServerIntegrationTests {

	private static final String TLS = "'spring.data.redis.ssl.enabled'";

	@RegisterExtension
	final OwnLog log = new OwnLog();

	private final Deque<AutoCloseable> cleanup = new ArrayDeque<>();

	private final TestStores stores = closing(new TestStores());

	@AfterEach
	void stop() throws Exception {
		for (AutoCloseable each : this.cleanup) {
			each.close();
		}
	}

	@Test
	void errorThatAScriptHasCaughtNamesBothVersions() {
		assertThat(failureAtStartup(store(closing(new QuirkyRedis(Quirk.NO_SET_NX)))))
			.hasMessageContainingAll("syntax error", "Locks need Redis 5.0 or later", "This server is Redis ");
	}

	@Test
	void serverThatRefusesTimeIsNotCalledTooOld() {
		assertThat(failureAtStartup(store(closing(new QuirkyRedis(Quirk.NO_TIME)))))
			.isExactlyInstanceOf(LockStoreException.class)
			.hasMessageContaining("'TIME'")
			.hasMessageNotContaining("or later");
	}

	@Test
	void redlockNodeThatCannotRunTheScriptsIsNamed() {
		// With this option, Redis treats scripts as version 4.0 does
		RedisServerProcess old = server("--lua-replicate-commands", "no");
		assertThat(failureAtStartup(TestStores.quorum(List.of(old, server(), server())))).isNull();
		Awaitility.await()
			.untilAsserted(() -> assertThat(this.log.warnings()).singleElement()
				.asString()
				.contains(":" + old.port(), "Locks need Redis 5.0 or later",
						"This server is Redis " + old.info("server").get("redis_version")));
	}

	@ParameterizedTest
	@ValueSource(ints = { 0, 3 })
	void sentinelAsTheHostNamesTheSentinelSettings(int database, @TempDir Path directory) throws IOException {
		RedisStandaloneConfiguration sentinel = TestStores
			.standalone(server(Files.createFile(directory.resolve("sentinel.conf")).toString(), "--sentinel"));
		sentinel.setDatabase(database);
		assertThat(failureAtStartup(this.stores.store(sentinel))).isExactlyInstanceOf(LockStoreException.class)
			.hasMessageContainingAll("'spring.data.redis.sentinel.master'", "'spring.data.redis.sentinel.nodes'");
	}

	@ParameterizedTest
	@ValueSource(strings = { "host", "cluster", "sentinel", "masterreplica" })
	@Tag("internals")
	void serverThatDropsTheFirstConnectionMayNeedTls(String setting) {
		RedisEndpoint redis = droppingConnections();
		RedisConfiguration configuration = switch (setting) {
			case "host" -> TestStores.standalone(redis);
			case "cluster" -> new RedisClusterConfiguration().clusterNode(redis.host(), redis.port());
			case "sentinel" -> new RedisSentinelConfiguration().master("main").sentinel(redis.host(), redis.port());
			default -> new RedisStaticMasterReplicaConfiguration(redis.host(), redis.port());
		};
		LockStore store = this.stores.store(configuration);
		assertThat(failureAtStartup(store)).isInstanceOf(LockStoreUnavailableException.class).hasMessageContaining(TLS);
		assertThat(failureOfACall(store)).hasMessageContaining(TLS);
	}

	@Test
	void redlockNodeThatDropsTheFirstConnectionMayNeedTls() {
		assertThat(failureAtStartup(TestStores.quorum(Stream.generate(this::droppingConnections).limit(3).toList())))
			.hasMessageContaining("'rediss://'");
	}

	@Test
	void tlsIsNotSuggestedForAServerThatIsDown() {
		RedisServerProcess redis = server();
		redis.kill();
		assertThat(failureAtStartup(store(redis))).hasMessageNotContaining("TLS");
	}

	@Test
	void tlsIsNotSuggestedForAConnectionThatHasWorked() {
		FaultProxy network = closing(new FaultProxy(server()));
		LockStore store = store(network);
		assertThat(failureAtStartup(store)).isNull();
		network.cutWhen((request) -> true);
		Throwable failure = Awaitility.await()
			.until(() -> failureOfACall(store), (each) -> each.getMessage().contains("Not connected to Redis: "));
		assertThat(failure).hasMessageNotContaining("TLS");
	}

	@Test
	@Tag("full")
	@Tag("boot-neutral")
	void nodeOfAClusterIsReportedAlthoughItHasTheKeyOfTheSelfTest() {
		RedisServerProcess node = closing(RedisClusterProcess.start()).masterOf("{distributed-lock-start:here}");
		DocumentedUser.create(node);
		for (boolean batching : List.of(true, false)) {
			RedisLockStore store = DocumentedUser.store(node);
			store.setBatching(batching);
			assertThat(failureAtStartup(store)).isNull();
		}
		assertThat(this.log.warnings()).hasSize(2)
			.allSatisfy((warning) -> assertThat(warning).contains("MOVED", "'spring.data.redis.cluster.nodes'"));
	}

	@Test
	void shardsBehindAProxyGetNoWarning() throws IOException {
		assertThat(failureAtStartup(store(closing(new ShardingProxy())))).isNull();
		assertThat(this.log.warnings()).isEmpty();
	}

	private RedisEndpoint droppingConnections() {
		FaultProxy network = closing(new FaultProxy(server()));
		network.cutWhen((request) -> true);
		return network;
	}

	private RedisServerProcess server(String... arguments) {
		return closing(RedisServerProcess.start(arguments));
	}

	private LockStore store(RedisEndpoint redis) {
		return this.stores.store(TestStores.standalone(redis));
	}

	private Throwable failureAtStartup(LockStore store) {
		this.cleanup.push(store::stop);
		return failureOf(store.start("here", new PatientListener()));
	}

	private static Throwable failureOfACall(LockStore store) {
		return failureOf(store.acquire(new LeaseRequest("k", "here#1", Duration.ofMinutes(1)), false));
	}

	private static Throwable failureOf(CompletionStage<?> stage) {
		return stage.handle((ignored, failure) -> (failure != null) ? Futures.unwrap(failure) : null)
			.toCompletableFuture()
			.join();
	}

	private <T extends AutoCloseable> T closing(T resource) {
		this.cleanup.push(resource);
		return resource;
	}

}

package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.TestStores;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.StoreListener;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.resource.ClientResources;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * A connection is closed after Redis has executed a command, and before the reply
 * arrives. No version of Lettuce may send that command again. A reset would fail the
 * oldest command on all versions, so each test has several commands under way.
 */
@Timeout(120)
@Tag("full")
@TestInstance(Lifecycle.PER_CLASS)
@Tag("internals")
class UnansweredCommandsIntegrationTests {

	private static final Duration TTL = Duration.ofMinutes(5);

	private final RedisServerProcess redis = RedisServerProcess.start();

	private final TestStores stores = new TestStores();

	@AfterAll
	void stop() {
		this.stores.close();
		this.redis.close();
	}

	/**
	 * With its default options, every version of Lettuce would repeat the commands.
	 */
	@Test
	void noCommandIsSentTwiceWhateverTheOptionsOfTheClient() {
		ClientResources resources = LockClientResources.create(Optional.empty(), TimeLimits.DEFAULT, false);
		try (FaultProxy network = new FaultProxy(this.redis);
				RedisClient client = RedisClient.create(resources, RedisURI.create(network.host(), network.port()));
				StatefulRedisConnection<String, String> connection = client.connect()) {
			network.dropReplyWhen(FaultProxy.nth(1, (request) -> request.startsWith("INCR")));
			connection.async().incr("count");
			CompletionStage<Long> second = connection.async().incr("count");
			Awaitility.await()
				.until(() -> this.redis.cli("GET", "count") instanceof String count && !count.equals("1"));
			network.pass();
			assertThatException().isThrownBy(second.toCompletableFuture()::join);
			Awaitility.await().ignoreExceptions().until(() -> connection.sync().ping() != null);
			assertThat(this.redis.cli("GET", "count")).isEqualTo("2");
		}
		finally {
			resources.shutdown(0, 0, TimeUnit.SECONDS);
		}
	}

	@Test
	void releasesFailInsteadOfBeingRepeated() {
		try (FaultProxy network = new FaultProxy(this.redis)) {
			assertReleasesAreNotRepeated(this.stores.store(TestStores.standalone(network)), network, this.redis);
		}
	}

	@Test
	void releasesInAClusterFailInsteadOfBeingRepeated() {
		try (RedisClusterProcess cluster = RedisClusterProcess.start();
				FaultProxy network = new FaultProxy(cluster.masterOf("lock:{k}"))) {
			RedisServerProcess master = cluster.masterOf("lock:{k}");
			ClientResources resources = TestStores.through(network, master);
			try {
				assertReleasesAreNotRepeated(
						this.stores.store(TestStores.cluster(cluster), (client) -> client.clientResources(resources)),
						network, master);
			}
			finally {
				resources.shutdown(0, 0, TimeUnit.SECONDS);
			}
		}
	}

	private static void assertReleasesAreNotRepeated(RedisLockStore store, FaultProxy network,
			RedisServerProcess server) {
		StoreListener listener = mock(StoreListener.class);
		given(listener.responseTimeout()).willReturn(Duration.ofMinutes(2));
		store.start("here", listener).toCompletableFuture().join();
		try {
			// Redis must know the scripts, or the lost reply would only ask for them
			LeaseRequest request = new LeaseRequest("k", "here#1", TTL);
			store.inspect("k").toCompletableFuture().join();
			store.forceRelease("k").toCompletableFuture().join();
			store.acquire(request, false).toCompletableFuture().join();
			server.resetStats();
			network.dropReplyWhen(FaultProxy.nth(1, (text) -> text.contains("lock:{k}")));
			store.inspect("k");
			CompletableFuture<?> released = store.release(request).toCompletableFuture();
			CompletableFuture<?> forced = store.forceRelease("k").toCompletableFuture();
			Awaitility.await().until(() -> server.commandCalls().getOrDefault("evalsha", 0L) >= 3);
			assertThat(server.cli("SET", "lock:{k}", "next#1", "NX", "PX", "300000")).isEqualTo("OK");
			network.pass();
			assertThatException().isThrownBy(released::join).withCauseInstanceOf(LockStoreUnavailableException.class);
			assertThatException().isThrownBy(forced::join).withCauseInstanceOf(LockStoreUnavailableException.class);
			Awaitility.await().ignoreExceptions().until(() -> store.inspect("k").toCompletableFuture().join() != null);
			assertThat(server.cli("GET", "lock:{k}")).isEqualTo("next#1");
		}
		finally {
			store.stop();
		}
	}

}

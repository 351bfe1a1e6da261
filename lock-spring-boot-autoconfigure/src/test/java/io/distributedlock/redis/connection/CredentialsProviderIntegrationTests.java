package io.distributedlock.redis.connection;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisSentinelProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.ReauthenticateBehavior;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.protocol.ProtocolVersion;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for locks whose password comes from a provider, as with IAM.
 */
@Timeout(120)
@Tag("internals")
class CredentialsProviderIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(30);

	private static final LockSpec LOCK = LockSpec.of("order").withTtl(Duration.ofMinutes(5)).withWaitTime(PATIENCE);

	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	private final Tokens ofNodes = new Tokens(login("app"));

	private final Tokens ofSentinels = new Tokens(Mono.just(RedisCredentials.just(null, (char[]) null)));

	@AfterEach
	void stop() {
		this.cleanup.forEach(Runnable::run);
	}

	@ParameterizedTest
	@EnumSource
	void reconnectionDoesNotNeedTheCommonPool(ProtocolVersion protocol) {
		RedisServerProcess redis = server();
		LockOperations locks = locks(TestStores.standalone(redis), ClientOptions.builder().protocolVersion(protocol));
		LockLease lease = locks.acquire(LOCK);
		occupyCommonPool();
		disconnect(redis);
		locks.acquire(LOCK.withKey(1)).close();
		assertThat(clients(redis)).contains("user=app");
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void providerIsAskedForEachConnectionOnAThreadThatMayBlock() {
		RedisServerProcess redis = server();
		LockOperations locks = locks(TestStores.standalone(redis), ClientOptions.builder());
		locks.acquire(LOCK).close();
		addUser(redis, "next");
		this.ofNodes.answer = login("next");
		redis.cli("ACL", "DELUSER", "app");
		locks.acquire(LOCK).close();
		assertThat(clients(redis)).contains("user=next");
		// Which thread subscribes could depend on a race
		for (int i = 0; i < 10; i++) {
			redis.cli("CLIENT", "KILL", "USER", "next");
			locks.acquire(LOCK).close();
		}
		assertThat(this.ofNodes.threads).isNotEmpty()
			.allMatch((name) -> name.startsWith("distributed-lock-completion"));
	}

	@Test
	@Tag("full")
	void failureOfTheProviderIsReportedUntilItRecovers() {
		this.ofNodes.answer = Mono.error(new IllegalStateException("The vault is sealed"));
		LockOperations locks = locks(TestStores.standalone(server()), ClientOptions.builder());
		await().untilAsserted(() -> assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> locks.acquire(LOCK.withWaitTime(Duration.ZERO)))
			.withMessageContaining("The vault is sealed"));
		this.ofNodes.answer = login("app");
		assertThat(locks.acquire(LOCK).release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void streamedCredentialsReachAnOpenConnection() {
		RedisServerProcess redis = server();
		addUser(redis, "next");
		LockOperations locks = locks(TestStores.standalone(redis),
				ClientOptions.builder().reauthenticateBehavior(ReauthenticateBehavior.ON_NEW_CREDENTIALS));
		locks.acquire(LOCK).close();
		this.ofNodes.stream.tryEmitNext(RedisCredentials.just("next", "token")).orThrow();
		await().untilAsserted(() -> assertThat(clients(redis)).contains("user=next"));
	}

	@Test
	@Tag("full")
	void slowProviderDoesNotBlockTheFirstCallerOfAClusterNode() throws Exception {
		RedisClusterProcess cluster = RedisClusterProcess.start();
		this.cleanup.push(cluster::close);
		cluster.nodes().forEach((node) -> addUser(node, "app"));
		LockOperations locks = locks(TestStores.cluster(cluster), ClientOptions.builder());
		locks.acquire(LOCK).close();
		CompletableFuture<RedisCredentials> token = new CompletableFuture<>();
		this.ofNodes.answer = Mono.fromFuture(token, true);
		try {
			List<CompletableFuture<LockLease>> calls = CompletableFuture
				.supplyAsync(() -> IntStream.range(0, 20).mapToObj(LOCK::withKey).map(locks::acquireAsync).toList(),
						Thread::startVirtualThread)
				.get(PATIENCE.toSeconds() / 2, TimeUnit.SECONDS);
			token.complete(RedisCredentials.just("app", "token"));
			assertThat(calls).allSatisfy((call) -> assertThat(call).succeedsWithin(PATIENCE));
		}
		finally {
			token.cancel(false);
		}
	}

	@Test
	@Tag("full")
	void connectionAsksOnlyItsOwnProvider() {
		RedisSentinelProcess redis = RedisSentinelProcess.start(1);
		this.cleanup.push(redis::close);
		addUser(redis.master(), "app");
		LockOperations locks = locks(TestStores.sentinel(redis), ClientOptions.builder());
		locks.acquire(LOCK).close();
		assertThat(this.ofSentinels.threads).isNotEmpty();
		this.ofSentinels.answer = Mono.never();
		disconnect(redis.master());
		assertThat(locks.acquire(LOCK).release()).isEqualTo(ReleaseOutcome.RELEASED);
		assertThat(clients(redis.master())).contains("user=app");
	}

	private RedisServerProcess server() {
		RedisServerProcess redis = RedisServerProcess.start();
		this.cleanup.push(redis::close);
		addUser(redis, "app");
		return redis;
	}

	private LockOperations locks(RedisConfiguration redis, ClientOptions.Builder options) {
		TestStores stores = new TestStores();
		this.cleanup.push(stores::close);
		LockTemplate locks = new LockTemplate(
				stores.store(redis,
						(client) -> client.clientOptions(options.build())
							.redisCredentialsProviderFactory(new Providers(this.ofNodes, this.ofSentinels))),
				LockSettings.defaults());
		this.cleanup.push(locks::destroy);
		return locks;
	}

	private void occupyCommonPool() {
		int threads = ForkJoinPool.getCommonPoolParallelism();
		Semaphore end = new Semaphore(0);
		this.cleanup.push(() -> end.release(threads));
		for (int i = 0; i < threads; i++) {
			ForkJoinPool.commonPool().execute(end::acquireUninterruptibly);
		}
		await().until(() -> end.getQueueLength() == threads);
	}

	private static void addUser(RedisServerProcess redis, String name) {
		redis.cli("ACL", "SETUSER", name, "on", ">token", "~*", "&*", "+@all");
	}

	private static void disconnect(RedisServerProcess redis) {
		assertThat(redis.cli("CLIENT", "KILL", "USER", "app")).isNotEqualTo(0L);
	}

	private static String clients(RedisServerProcess redis) {
		return String.valueOf(redis.cli("CLIENT", "LIST"));
	}

	private static Mono<RedisCredentials> login(String user) {
		return Mono.just(RedisCredentials.just(user, "token"));
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(10)).atMost(PATIENCE);
	}

	private record Providers(Tokens ofNodes, Tokens ofSentinels) implements RedisCredentialsProviderFactory {

		@Override
		public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
			return this.ofNodes;
		}

		@Override
		public RedisCredentialsProvider createSentinelCredentialsProvider(RedisSentinelConfiguration redis) {
			return this.ofSentinels;
		}

	}

	private static final class Tokens implements RedisCredentialsProvider {

		private final Set<String> threads = ConcurrentHashMap.newKeySet();

		private final Sinks.Many<RedisCredentials> stream = Sinks.many().replay().latest();

		private volatile Mono<RedisCredentials> answer;

		Tokens(Mono<RedisCredentials> answer) {
			this.answer = answer;
		}

		@Override
		public Mono<RedisCredentials> resolveCredentials() {
			this.threads.add(Thread.currentThread().getName());
			return this.answer.doFirst(() -> this.threads.add(Thread.currentThread().getName()));
		}

		@Override
		public boolean supportsStreaming() {
			return true;
		}

		@Override
		public Flux<RedisCredentials> credentials() {
			return this.stream.asFlux();
		}

	}

}

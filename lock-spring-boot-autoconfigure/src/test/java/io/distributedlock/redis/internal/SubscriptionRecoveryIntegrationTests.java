package io.distributedlock.redis.internal;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

import io.distributedlock.redis.TestStores;
import io.distributedlock.redis.redlock.NodeSettings;
import io.distributedlock.redis.redlock.RedlockLockStore;
import io.distributedlock.redis.redlock.RedlockSettings;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.StoreListener;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.mockito.ArgumentCaptor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;

/**
 * A subscription comes back by itself, although no caller waits and no lease is renewed.
 * It can also be closed while it is interrupted.
 */
@Timeout(120)
@Tag("full")
@Tag("internals")
class SubscriptionRecoveryIntegrationTests {

	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	private final TestStores stores = new TestStores();

	private final StoreListener listener = mock(StoreListener.class);

	private final AtomicInteger checks = new AtomicInteger();

	@BeforeEach
	void countChecks() {
		given(this.listener.responseTimeout()).willReturn(Duration.ofSeconds(60));
		willAnswer((call) -> this.checks.incrementAndGet()).given(this.listener).checkAll();
	}

	@AfterEach
	void stop() {
		this.cleanup.forEach(Runnable::run);
		this.stores.close();
	}

	@ParameterizedTest
	@EnumSource(ProtocolVersion.class)
	void subscriptionThatIsRefusedAfterAReconnectionIsRepeated(ProtocolVersion protocol) {
		RedisServerProcess redis = server();
		listen(this.stores.store(TestStores.standalone(redis),
				(client) -> client.clientOptions(ClientOptions.builder().protocolVersion(protocol).build())));
		assertRecoveryFromARefusal(redis, 1);
	}

	@Test
	void subscriptionThatOneNodeOfAClusterRefusesIsRepeated() {
		RedisClusterProcess redis = RedisClusterProcess.start();
		this.cleanup.push(redis::close);
		listen(this.stores.store(TestStores.cluster(redis)));
		assertRecoveryFromARefusal(redis.masters().get(1), 1);
	}

	@Test
	void subscriptionThatARedlockNodeRefusesIsRepeated() {
		List<RedisServerProcess> nodes = Stream.generate(this::server).limit(3).toList();
		listen(redlock(nodes));
		assertRecoveryFromARefusal(nodes.get(1), nodes.size());
	}

	@Test
	void permissionThatIsRevokedLaterIsReported() {
		try (OwnLog log = new OwnLog()) {
			RedisServerProcess redis = server();
			listen(this.stores.store(TestStores.standalone(redis)));
			refuseSubscriptions(redis, 1);
			// The first refusal may be that of Lettuce's own attempt, which is not
			// reported
			await().until(() -> log.warnings().stream().anyMatch((warning) -> warning.startsWith("Waiters poll")));
			assertRecovery(redis);
			assertThat(log.warnings()).filteredOn((warning) -> warning.startsWith("Waiters poll"))
				.singleElement()
				.asString()
				.contains("Allow the Redis user to SUBSCRIBE");
		}
	}

	@Test
	void failedAttemptToSubscribeIsRepeated() {
		RedisServerProcess redis = server();
		FaultProxy network = new FaultProxy(redis);
		this.cleanup.push(network::close);
		network.cutWhen(FaultProxy.nth(1, (request) -> request.startsWith("SUBSCRIBE")));
		listen(this.stores.store(TestStores.standalone(network)));
		await().until(() -> this.checks.get() > 0);
		assertThat(isSubscribed(redis)).isTrue();
	}

	@Test
	void nodeThatReplacesARunningOneIsSubscribedOnceItCanBeReached() {
		RedisServerProcess former = server();
		RedisServerProcess next = server();
		RedisClient client = RedisClient.create();
		this.cleanup.push(() -> client.shutdown(0, 5, TimeUnit.SECONDS));
		PubSubNodes nodes = mock(PubSubNodes.class);
		given(nodes.connections()).willReturn(connections(client, former));
		HintSubscription hints = new HintSubscription("Redis", () -> nodes, "lock:grants:here", this.listener);
		this.cleanup.push(hints::close);
		hints.open();
		await().until(() -> this.checks.get() > 0);
		ArgumentCaptor<Runnable> change = ArgumentCaptor.forClass(Runnable.class);
		then(nodes).should().onChange(change.capture());
		given(nodes.connections()).willReturn(List.of(CompletableFuture.failedStage(new IOException("not yet"))))
			.willReturn(connections(client, next));
		change.getValue().run();
		await().until(() -> isSubscribed(next));
	}

	@ParameterizedTest
	@EnumSource(ProtocolVersion.class)
	void reconnectionChecksTheLocksOnce(ProtocolVersion protocol) {
		RedisServerProcess redis = server();
		listen(this.stores.store(TestStores.standalone(redis),
				(client) -> client.clientOptions(ClientOptions.builder().protocolVersion(protocol).build())));
		await().until(() -> this.checks.get() > 0);
		redis.cli("CLIENT", "KILL", "TYPE", "pubsub");
		await().during(Duration.ofMillis(300)).untilAsserted(() -> assertThat(this.checks).hasValue(2));
	}

	@Test
	void connectionThatIsInterruptedWhileTheNodesChangeChecksTheLocksOnceWhenItIsBack() {
		FaultProxy network = new FaultProxy(server());
		this.cleanup.push(network::close);
		RedisClient client = RedisClient.create();
		this.cleanup.push(() -> client.shutdown(0, 5, TimeUnit.SECONDS));
		PubSubNodes nodes = mock(PubSubNodes.class);
		given(nodes.connections()).willReturn(connections(client, network));
		HintSubscription hints = new HintSubscription("Redis", () -> nodes, "lock:grants:here", this.listener);
		this.cleanup.push(hints::close);
		hints.open();
		await().until(() -> this.checks.get() > 0);
		network.refuse();
		network.reset();
		await().until(() -> !hints.isActive());
		ArgumentCaptor<Runnable> change = ArgumentCaptor.forClass(Runnable.class);
		then(nodes).should().onChange(change.capture());
		change.getValue().run();
		await().untilAsserted(() -> assertThat(this.checks).hasValue(2));
		network.pass();
		await().during(Duration.ofMillis(300)).untilAsserted(() -> assertThat(this.checks).hasValue(3));
	}

	@Test
	void shutdownWhileTheClusterIsDownClosesNoConnectionTwice() {
		RedisClusterProcess redis = RedisClusterProcess.start();
		this.cleanup.push(redis::close);
		assertNothingIsClosedTwice(this.stores.store(TestStores.cluster(redis)), redis.nodes());
	}

	@Test
	void shutdownWhileRedisIsDownClosesNoConnectionTwice() {
		RedisServerProcess redis = server();
		assertNothingIsClosedTwice(this.stores.store(TestStores.standalone(redis)), List.of(redis));
	}

	@Test
	void shutdownWhileTheRedlockNodesAreDownClosesNoConnectionTwice() {
		List<RedisServerProcess> nodes = Stream.generate(this::server).limit(3).toList();
		assertNothingIsClosedTwice(redlock(nodes), nodes);
	}

	private void assertNothingIsClosedTwice(LockStore store, List<RedisServerProcess> nodes) {
		try (OwnLog log = new OwnLog()) {
			listen(store);
			await().until(() -> this.checks.get() > 0 && nodes.stream().allMatch((node) -> isSubscribed(node)));
			nodes.forEach(RedisServerProcess::kill);
			// The store does not tell when its connections have noticed the outage
			await().pollDelay(Duration.ofMillis(300)).until(() -> true);
			store.stop();
			assertThat(log.warnings()).noneMatch((warning) -> warning.contains("already closed"));
		}
	}

	private void assertRecoveryFromARefusal(RedisServerProcess redis, int subscriptions) {
		refuseSubscriptions(redis, subscriptions);
		assertRecovery(redis);
	}

	private void refuseSubscriptions(RedisServerProcess redis, int subscriptions) {
		await().until(() -> this.checks.get() >= subscriptions && isSubscribed(redis));
		// Refuse scripts, too, as a busy Redis does. Unlike BUSY, this ends on demand.
		redis.cli("ACL", "SETUSER", "default", "-subscribe", "-@scripting");
		redis.cli("CLIENT", "KILL", "TYPE", "pubsub");
		await().until(() -> String.valueOf(redis.cli("ACL", "LOG")).contains("subscribe"));
	}

	private void assertRecovery(RedisServerProcess redis) {
		int before = this.checks.get();
		redis.cli("ACL", "SETUSER", "default", "+@all");
		await().until(() -> isSubscribed(redis));
		// Messages may have been missed, so all locks are checked
		await().until(() -> this.checks.get() > before);
	}

	private void listen(LockStore store) {
		this.cleanup.push(store::stop);
		store.start("here", this.listener).toCompletableFuture().join();
		store.listen();
	}

	private RedisServerProcess server() {
		RedisServerProcess redis = RedisServerProcess.start();
		this.cleanup.push(redis::close);
		return redis;
	}

	private static LockStore redlock(List<RedisServerProcess> nodes) {
		return new RedlockLockStore(nodes.stream().map((node) -> NodeSettings.of(node.uri())).toList(),
				new RedlockSettings("lock:", null, Duration.ofSeconds(5), Duration.ofSeconds(30), true,
						Duration.ofSeconds(60), Duration.ofMillis(500)));
	}

	private static List<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connections(RedisClient client,
			RedisEndpoint redis) {
		return List
			.of(CompletableFuture.completedStage(client.connectPubSub(RedisURI.create(redis.host(), redis.port()))));
	}

	private static boolean isSubscribed(RedisServerProcess server) {
		return !List.of().equals(server.cli("PUBSUB", "CHANNELS", "lock:*"));
	}

	private static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofSeconds(20));
	}

}

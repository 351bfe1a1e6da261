package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.RenewReply;
import io.distributedlock.store.StoreListener;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RespClient;
import io.distributedlock.testsupport.Turns;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;

/**
 * Tests for nodes that are far away, overloaded or behind a proxy.
 */
@Timeout(90)
@Tag("full")
class RedlockNetworkIntegrationTests {

	private static final Duration TTL = Duration.ofSeconds(30);

	private final RedlockServers nodes = RedlockServers.start(3);

	private final List<RedlockLockStore> stores = new ArrayList<>();

	private final Set<String> hinted = ConcurrentHashMap.newKeySet();

	@AfterEach
	void stop() {
		this.nodes.heal();
		this.stores.forEach(RedlockLockStore::stop);
		this.nodes.close();
	}

	@ParameterizedTest
	@ValueSource(ints = { 70, 1200 })
	void distantInstanceAcquiresRenewsAndReleases(int millis) {
		roundTrip(millis);
		RedlockLockStore far = start("far", this.nodes.proxiedStore(RedlockServers.defaults()));
		LeaseRequest lease = request("far", "1");
		assertThat(join(far.acquire(lease, false))).isInstanceOf(Granted.class);
		assertThat(join(far.renew(List.of(lease)))).containsExactly(RenewReply.RENEWED);
		assertThat(join(far.release(lease))).isTrue();
	}

	@Test
	void instanceBeyondItsNodeTimeoutNamesThePropertyAndTakesNoVotes() {
		RedlockLockStore far = start("far", this.nodes.proxiedStore(RedlockServers.settings()));
		roundTrip(700);
		await().untilAsserted(() -> assertThat(far.acquire(request("far", "1"), false)).isCompletedExceptionally());
		assertThatException().isThrownBy(() -> join(far.acquire(new LeaseRequest("other", "owner", TTL), false)))
			.withMessageContaining("'distributed-lock.redlock.node-timeout' allows 500 ms");
		assertThat(join(far.inspect("other")).fencingToken()).isZero();
	}

	@Test
	void distantInstanceOutbidsTheTokensOfNearOnes() {
		roundTrip(200);
		RedlockLockStore far = start("far", this.nodes.proxiedStore(RedlockServers.defaults()));
		CompletableFuture<AcquireReply> reply = far.acquire(request("far", "1"), false).toCompletableFuture();
		await().until(() -> {
			// The counter key that a near instance leaves after a very short hold
			this.nodes.all().forEach((node) -> node.cli("SET", "lock:{k}:fence", System.currentTimeMillis() + "000"));
			return reply.isDone();
		});
		assertThat(reply.join()).isInstanceOf(Granted.class);
	}

	@Test
	void turnOfADistantWaiterLastsLongerThanItsRoundTrip() {
		roundTrip(400);
		RedlockLockStore near = start("near", this.nodes.store());
		RedlockLockStore far = start("far", this.nodes.proxiedStore(RedlockServers.defaults()));
		join(near.acquire(request("near", "1"), false));
		queue(far, request("far", "1"));
		RedisServerProcess node = this.nodes.server(0);
		try (RespClient client = new RespClient(node)) {
			client.call("MULTI");
			client.call("EVALSHA", RedlockServers.SCRIPTS.release.digest(), "1", "lock:{k}",
					request("near", "1").owner());
			client.call("PTTL", "lock:{k}:turn");
			assertThat((Long) ((List<?>) client.call("EXEC")).get(1)).isGreaterThan(800);
		}
	}

	@Test
	void waitingReadersEnterInAnyOrderButNotBeforeAnEarlierWriter() {
		RedlockLockStore store = start("a", Turns.prolong(this.nodes.store()));
		join(store.acquire(request("a", "holder"), false));
		List<LeaseRequest> readers = IntStream.range(0, 5).mapToObj((i) -> request("a", i + "~")).toList();
		LeaseRequest writer = request("a", "writer");
		LeaseRequest lateReader = request("a", "late~");
		readers.forEach((reader) -> queue(store, reader));
		queue(store, writer);
		queue(store, lateReader);
		join(store.release(request("a", "holder")));
		await().until(() -> readers.stream().map(LeaseRequest::owner).allMatch(this.hinted::contains));
		for (int i : new int[] { 4, 0, 3, 1 }) {
			assertThat(join(store.acquire(readers.get(i), true))).isInstanceOf(Granted.class);
			assertThat(join(store.acquire(lateReader, true))).isInstanceOf(Busy.class);
			join(store.release(readers.get(i)));
			assertThat(join(store.acquire(writer, true))).isInstanceOf(Busy.class);
		}
		join(store.release(readers.get(2)));
		assertThat(join(store.acquire(writer, true))).isInstanceOf(Granted.class);
	}

	@Test
	void stalledNodesGetALimitedNumberOfRequestsAndAllOfThemCount() {
		RedlockLockStore store = start("a", RedlockServers.store(this.nodes.all(), RedlockServers.defaults()));
		this.nodes.server(0).pause();
		this.nodes.server(1).pause();
		List<CompletionStage<AcquireReply>> replies = IntStream.range(0, NodeConnection.MAX_PENDING_FOR_VOTES)
			.mapToObj((i) -> store.acquire(new LeaseRequest("k" + i, "owner" + i, TTL), false))
			.toList();
		assertThatException().isThrownBy(() -> join(store.acquire(request("a", "1"), false)))
			.withMessageContaining("too many requests");
		this.nodes.heal();
		assertThat(replies).allMatch((reply) -> join(reply) instanceof Granted);
		assertThat(join(store.acquire(request("a", "1"), false))).isInstanceOf(Granted.class);
	}

	@ParameterizedTest
	@ValueSource(strings = { "upstream failure", "ERR something new" })
	void votesBehindAnErrorReplyAreWithdrawn(String error) {
		RedlockLockStore store = start("a", this.nodes.proxiedStore(RedlockServers.defaults()));
		for (int i = 0; i < 3; i++) {
			this.nodes.proxy(i).failReplyWhen((text) -> text.contains(RedlockServers.SCRIPTS.acquire.digest()), error);
		}
		assertThatException().isThrownBy(() -> join(store.acquire(request("a", "1"), false)))
			.withMessageContaining(error);
		await().until(() -> this.nodes.all()
			.stream()
			.allMatch((node) -> List.of("lock:{k}:fence").equals(node.cli("KEYS", "*"))));
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void waitersPollWithAWarningIfScriptsCannotPublish(CapturedOutput output) {
		try (RedisServerProcess one = RedisServerProcess.start("--rename-command", "PUBLISH", "");
				RedisServerProcess two = RedisServerProcess.start("--rename-command", "PUBLISH", "")) {
			RedlockLockStore store = start("a",
					RedlockServers.store(List.of(one, two, this.nodes.server(0)), RedlockServers.defaults()));
			join(store.acquire(request("a", "1"), false));
			store.listen();
			await()
				.untilAsserted(() -> assertThat(output).containsOnlyOnce(one.port() + " refused: PUBLISH in a script")
					.containsOnlyOnce(two.port() + " refused: PUBLISH in a script"));
			assertThat(((Busy) join(store.acquire(request("a", "2"), true))).queued()).isFalse();
		}
	}

	@ParameterizedTest
	@ValueSource(strings = { "writer", "reader~" })
	void nodeDoesNotVoteAfterARestartThatAProxyHides(String owner) throws Exception {
		Duration ttl = Duration.ofSeconds(3);
		try (RestartHidingProxy proxy = new RestartHidingProxy(this.nodes.server(0));
				RedisServerProcess restarted = RedisServerProcess.start()) {
			RedlockSettings settings = RedlockServers.forgetful(ttl);
			RedlockLockStore store = start("a",
					RedlockServers.store(List.of(proxy, this.nodes.server(1), this.nodes.server(2)), settings));
			// Another instance has loaded its scripts there already
			start("b", RedlockServers.store(List.of(restarted, this.nodes.server(1), this.nodes.server(2)), settings));
			await().until(() -> store.quorumMargin() == 1);
			this.nodes.server(0).cli("SET", "lock:{k}", "holder");
			this.nodes.server(1).cli("SET", "lock:{k}", "holder");
			proxy.replaceServer(restarted);
			assertThat(join(store.acquire(request("a", owner).withTtl(ttl), false))).isInstanceOf(Busy.class);
			await().until(() -> store.nodes().get(0).state() == NodeStatus.State.QUARANTINED);
			this.nodes.all().forEach((node) -> node.cli("SCRIPT", "FLUSH"));
			assertThat(join(store.acquire(new LeaseRequest("other", "owner", ttl), false)))
				.as("Forgotten scripts alone are no restart")
				.isInstanceOf(Granted.class);
		}
	}

	private void roundTrip(int millis) {
		IntStream.range(0, 3).forEach((i) -> this.nodes.proxy(i).roundTrip(Duration.ofMillis(millis)));
	}

	private RedlockLockStore start(String application, RedlockLockStore store) {
		this.stores.add(store);
		join(store.start(application + "@host/1:random", new PatientListener(this.hinted)));
		await().until(() -> store.nodes().stream().allMatch((node) -> node.roundTrip() != null));
		return store;
	}

	private void queue(RedlockLockStore store, LeaseRequest waiter) {
		store.listen();
		await().until(
				() -> this.nodes.all().stream().noneMatch((node) -> List.of().equals(node.cli("PUBSUB", "CHANNELS"))));
		await().until(() -> join(store.acquire(waiter, true)) instanceof Busy busy && busy.queued());
		await().until(() -> this.nodes.all()
			.stream()
			.allMatch((node) -> node.cli("ZRANK", "lock:{k}:waiters", waiter.owner()) != null));
	}

	private static LeaseRequest request(String application, String suffix) {
		return new LeaseRequest("k", application + "@host/1:random#" + suffix, TTL);
	}

	private static <T> T join(CompletionStage<T> stage) {
		return stage.toCompletableFuture().orTimeout(30, TimeUnit.SECONDS).join();
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(10)).atMost(Duration.ofSeconds(15));
	}

	private record PatientListener(Set<String> owners) implements StoreListener {

		@Override
		public void hinted(String owner) {
			this.owners.add(owner);
		}

		@Override
		public void revoked(String owner) {
		}

		@Override
		public void checkAll() {
		}

		@Override
		public Duration responseTimeout() {
			return TTL;
		}

	}

}

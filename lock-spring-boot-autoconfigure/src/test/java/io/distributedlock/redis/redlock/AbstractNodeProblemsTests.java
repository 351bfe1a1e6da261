package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;

import io.distributedlock.InvalidLockStoreException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.RenewReply;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.SslOptions;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for nodes that refuse to vote, have unexpected data, or are slow to reply or to
 * tell their time.
 */
abstract class AbstractNodeProblemsTests extends AbstractVotesTests {

	@Test
	void lateReadingOfAClockCausesNoWarning() {
		for (int i = 0; i < 3; i++) {
			this.nodes.proxy(i).delayReplyWhen((request) -> request.startsWith("TIME"), DELAY);
		}
		Duration maxClockSkew = DELAY.dividedBy(6);
		RedlockLockStore late = this.nodes.proxiedStore(new RedlockSettings("lock:", null, Duration.ofSeconds(2),
				Duration.ofMinutes(2), true, Duration.ofSeconds(60), maxClockSkew));
		try (OwnLog log = new OwnLog()) {
			await(late.start("late@host/1:random", new NoWaiters()));
			assertThat(log.warnings()).noneMatch((message) -> message.contains("Synchronize the clocks"));
			assertThat(await(late.status()).warnings())
				.noneMatch((message) -> message.contains("Synchronize the clocks"));
		}
		finally {
			late.stop();
		}
	}

	/**
	 * Otherwise the first acquisition would have to ask the nodes for the time.
	 */
	@Test
	void timeOfAMajorityIsKnownWhenTheStoreHasStarted() {
		for (int i = 0; i < 3; i++) {
			this.nodes.proxy(i).delayReplyWhen((request) -> request.startsWith("TIME"), DELAY);
		}
		RedlockLockStore late = this.nodes.proxiedStore(RedlockServers.settings());
		try {
			await(late.start("late@host/1:random", new NoWaiters()));
			assertThat(late.nodes()).filteredOn((node) -> node.clockSkew() != null).hasSizeGreaterThanOrEqualTo(2);
		}
		finally {
			late.stop();
		}
	}

	@Test
	void refusedRequestDoesNotAffectOthersSentWithIt() {
		this.nodes.all().forEach((node) -> node.cli("RPUSH", "lock:{list}", "of another program"));
		LeaseRequest refused = new LeaseRequest("list", "test@host/1:random#2", Duration.ofSeconds(20));
		List<AcquireReply> replies = await(this.store.recheck(List.of(refused, REQUEST)));
		assertThat(replies.get(0)).isInstanceOfSatisfying(AcquireReply.Failed.class,
				(failed) -> assertThat(failed.failure()).isNotInstanceOf(LockStoreUnavailableException.class)
					.hasMessageContaining("WRONGTYPE"));
		assertThat(replies.get(1)).isInstanceOf(Granted.class);
		await(this.store.release(REQUEST));
	}

	@Test
	void renewalOfAnOverwrittenLockDoesNotAffectOthers() {
		LeaseRequest taken = new LeaseRequest("list", "test@host/1:random#2", Duration.ofSeconds(20));
		assertThat(acquire(taken)).isInstanceOf(Granted.class);
		assertThat(acquire(REQUEST)).isInstanceOf(Granted.class);
		// A majority has voted. The vote of the third node may come between the commands
		// below
		await().until(() -> this.nodes.lockKeys().size() == 6);
		this.nodes.all().forEach((node) -> {
			node.cli("DEL", "lock:{list}");
			node.cli("RPUSH", "lock:{list}", "of another program");
		});
		assertThat(await(this.store.renew(List.of(taken, REQUEST)))).containsExactly(RenewReply.LOST,
				RenewReply.RENEWED);
		await(this.store.release(REQUEST));
	}

	@Test
	void lockWithAVeryDistantExpiryIsBusy() {
		this.nodes.all().forEach((node) -> {
			node.cli("SET", "lock:{k}", "another program");
			node.cli("PEXPIREAT", "lock:{k}", "253402300799000");
		});
		assertThat(acquire(REQUEST)).isInstanceOfSatisfying(Busy.class,
				(busy) -> assertThat(busy.remaining()).isEqualTo(LockSpec.MAX_DURATION));
	}

	@Test
	void nodeThatRefusesToVoteIsNotUp() {
		NodeFault.OUT_OF_MEMORY.inject(this.nodes, 0);
		assertThat(acquire(REQUEST)).isInstanceOf(Granted.class);
		await().until(() -> this.store.quorumMargin() == 0);
		assertThat(this.store.nodes().get(0)).satisfies((node) -> {
			assertThat(node.state()).isEqualTo(NodeStatus.State.DOWN);
			assertThat(node.problem()).startsWith("refuses to vote: ").contains("OOM");
		});
		NodeFault.OUT_OF_MEMORY.heal(this.nodes, 0);
		await(this.store.release(REQUEST));
		assertThat(acquire(REQUEST)).isInstanceOf(Granted.class);
		await().until(() -> this.store.quorumMargin() == 1);
		await(this.store.release(REQUEST));
	}

	@Test
	void distantNodeMayHaveALongerTimeout() {
		this.nodes.proxy(0).delayReplies(DELAY);
		this.nodes.proxy(1).delayReplies(DELAY);
		Duration brief = Duration.ofMillis(50);
		RedlockLockStore impatient = new RedlockLockStore(List.of(server(0, brief), server(1, brief), server(2, null)),
				RedlockServers.defaults());
		RedlockLockStore patient = new RedlockLockStore(
				List.of(server(0, Duration.ofSeconds(2)), server(1, Duration.ofSeconds(2)), server(2, null)),
				RedlockServers.defaults());
		try {
			await(impatient.start("impatient@host/1:random", new NoWaiters()));
			assertThat(impatient.acquire(REQUEST, false).toCompletableFuture()).failsWithin(Duration.ofSeconds(5))
				.withThrowableOfType(ExecutionException.class)
				.withCauseInstanceOf(LockStoreUnavailableException.class)
				.withMessageContainingAll("no reply in time", "its 'node-timeout'");
			await().until(() -> this.nodes.lockKeys().isEmpty());
			await(patient.start("patient@host/1:random", new NoWaiters()));
			assertThat(await(patient.acquire(REQUEST, false))).isInstanceOf(Granted.class);
			assertThat(await(patient.release(REQUEST))).isTrue();
		}
		finally {
			impatient.stop();
			patient.stop();
		}
	}

	private NodeSettings server(int node, @Nullable Duration nodeTimeout) {
		return new NodeSettings(NodeSettings.of(this.nodes.proxy(node).uri()).uri(), SslOptions.create(), nodeTimeout,
				null);
	}

	@Test
	void nodeOfAClusterIsRefused() {
		try (RedisServerProcess cluster = RedisServerProcess.start("--cluster-enabled", "yes")) {
			LockTemplate template = RedlockServers.template(RedlockServers
				.store(List.of(this.nodes.server(0), this.nodes.server(1), cluster), RedlockServers.settings()));
			assertThatExceptionOfType(InvalidLockStoreException.class).isThrownBy(template::start)
				.withMessageContaining("127.0.0.1:" + cluster.port())
				.withMessageContaining("no independent Redis server");
		}
	}

	@Test
	void silentNodeGetsANewConnection() {
		this.nodes.proxy(0).freeze();
		int accepted = this.nodes.proxy(0).acceptedConnections();
		await().until(() -> this.store.nodes().get(0).state() == NodeStatus.State.DOWN);
		await().atMost(Duration.ofSeconds(20)).until(() -> this.nodes.proxy(0).acceptedConnections() > accepted);
		this.nodes.proxy(0).pass();
		await().until(() -> this.store.quorumMargin() == 1);
	}

}

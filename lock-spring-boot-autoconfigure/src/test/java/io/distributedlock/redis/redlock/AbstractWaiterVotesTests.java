package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.Turns;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the votes for waiters, and for their places in the queues of the nodes.
 */
abstract class AbstractWaiterVotesTests extends AbstractVotesTests {

	/**
	 * The same for the scripts that can queue the owner: the script for acquisitions, and
	 * the script that gives a vote back.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void ownerIsNotQueuedAgainAfterTheRelease(boolean knowsAcquire) {
		this.nodes.server(0).cli("SET", "lock:{k}", "another program", "PX", "20000");
		this.nodes.server(1).cli("SET", "lock:{k}", "another program", "PX", "20000");
		RedisServerProcess forgetful = this.nodes.server(2);
		awaitListening();
		forgetful.cli("SCRIPT", "FLUSH");
		forgetful.cli("SCRIPT", "LOAD", source(RedlockServers.SCRIPTS.release));
		if (knowsAcquire) {
			forgetful.cli("SCRIPT", "LOAD", source(RedlockServers.SCRIPTS.acquire));
		}
		this.nodes.proxy(2).delayReplies(DELAY);
		assertThat(acquireOrWait(REQUEST)).isInstanceOf(Busy.class);
		assertThat(await(this.store.release(REQUEST))).isFalse();
		await().during(2 * DELAY.toMillis(), TimeUnit.MILLISECONDS)
			.until(() -> forgetful.cli("EXISTS", "lock:{k}:waiters").equals(0L));
	}

	private void awaitListening() {
		LeaseRequest request = new LeaseRequest("other", "test@host/1:random#0", Duration.ofSeconds(20));
		this.nodes.all().forEach((node) -> node.cli("SET", "lock:{other}", "another program", "PX", "20000"));
		await().until(() -> acquireOrWait(request) instanceof Busy busy && busy.queued());
		await(this.store.release(request));
	}

	/**
	 * The owner gives back the vote that the node may have given, and wants to wait
	 * there. Both are possible only when the node is back.
	 */
	@Test
	void ownerIsNotQueuedOnANodeThatComesBackAfterTheRelease() {
		// The lock must not end before the store gives up the connection to the node
		LeaseRequest patient = new LeaseRequest("k", REQUEST.owner(), Duration.ofSeconds(60));
		this.nodes.server(0).cli("SET", "lock:{k}", "another program", "PX", "60000");
		this.nodes.server(1).cli("SET", "lock:{k}", "another program", "PX", "60000");
		await().until(() -> acquireOrWait(patient) instanceof Busy busy && busy.queued());
		this.nodes.server(1).cli("DEL", "lock:{k}");
		this.nodes.proxy(2).dropReplies();
		int connections = this.nodes.proxy(2).acceptedConnections();
		assertThat(acquireOrWait(patient)).isInstanceOfSatisfying(Busy.class,
				(busy) -> assertThat(busy.queued()).isTrue());
		await().until(() -> this.store.nodes().get(2).state() == NodeStatus.State.DOWN);
		assertThat(await(this.store.release(patient))).isFalse();
		await().atMost(Duration.ofSeconds(30)).until(() -> this.nodes.proxy(2).acceptedConnections() > connections);
		this.nodes.proxy(2).pass();
		await().until(() -> this.store.quorumMargin() == 1);
		await().during(Duration.ofSeconds(2))
			.untilAsserted(
					() -> assertThat(this.nodes.lockKeys()).containsExactly(this.nodes.server(0).port() + " lock:{k}"));
	}

	@Test
	void ownerWithAWaitTimeNeedsNoAdditionalCommand() {
		this.nodes.all().forEach((node) -> node.cli("SET", "lock:{k}", "another program", "PX", "20000"));
		await().until(() -> acquireOrWait(REQUEST) instanceof Busy busy && busy.queued());
		await(this.store.release(REQUEST));
		this.nodes.all().forEach((node) -> node.cli("DEL", "lock:{k}"));
		// A late reply may have caused another release
		await().pollDelay(Duration.ofSeconds(1)).untilAsserted(() -> assertThat(this.nodes.lockKeys()).isEmpty());
		this.nodes.proxy(2).delayReplies(DELAY);
		long before = this.nodes.server(2).commandCalls().getOrDefault("evalsha", 0L);
		assertThat(acquireOrWait(REQUEST)).isInstanceOf(Granted.class);
		assertThat(await(this.store.release(REQUEST))).isTrue();
		await().pollDelay(Duration.ofSeconds(2)).until(() -> this.nodes.lockKeys().isEmpty());
		assertThat(this.nodes.server(2).commandCalls().getOrDefault("evalsha", 0L) - before).isEqualTo(2);
	}

	/**
	 * Meanwhile, waiters were told that the lock is held until its time to live is over.
	 */
	@Test
	void withdrawnVotesGoToAWaiter() {
		List<String> hinted = new CopyOnWriteArrayList<>();
		RedlockLockStore other = waiting(hinted);
		RedlockLockStore slow = this.nodes.proxiedStore(new RedlockSettings("lock:", Duration.ofSeconds(3),
				Duration.ofSeconds(2), Duration.ofMinutes(2), true, Duration.ofSeconds(60), Duration.ofMillis(500)));
		try {
			await(slow.start("slow@host/1:random", new NoWaiters()));
			await().until(() -> slow.quorumMargin() == 1);
			for (int i = 0; i < 3; i++) {
				this.nodes.proxy(i).silence((request) -> true);
				this.nodes.proxy(i).refuse();
			}
			CompletableFuture<AcquireReply> inVain = slow.acquire(REQUEST, false).toCompletableFuture();
			await().until(() -> this.nodes.lockKeys().size() == 3);
			await().until(() -> await(other.acquire(WAITER, true)) instanceof Busy busy && busy.queued());
			assertThat(inVain).failsWithin(Duration.ofSeconds(10));
			for (int i = 0; i < 3; i++) {
				this.nodes.proxy(i).pass();
			}
			await().until(() -> hinted.contains(WAITER.owner()));
			// When the first node tells the waiter, other nodes may still have their
			// votes
			await().until(() -> await(other.acquire(WAITER, true)) instanceof Granted);
			await(other.release(WAITER));
		}
		finally {
			slow.stop();
			other.stop();
		}
	}

	@Test
	void newcomerDoesNotOvertakeAWaiterWhenTheLockHasEnded() {
		this.store.stop();
		await(Turns.prolong(this.store).start("test@host/1:random", new NoWaiters()));
		this.nodes.all().forEach((node) -> node.cli("SET", "lock:{k}", "another program", "PX", "20000"));
		List<String> hinted = new CopyOnWriteArrayList<>();
		RedlockLockStore other = waiting(hinted);
		try {
			await().until(() -> await(other.acquire(WAITER, true)) instanceof Busy busy && busy.queued());
			await().until(() -> this.nodes.all()
				.stream()
				.allMatch((node) -> node.cli("ZCARD", "lock:{k}:waiters").equals(1L)));
			this.nodes.all().forEach((node) -> node.cli("DEL", "lock:{k}"));
			assertThat(acquire(REQUEST)).isInstanceOfSatisfying(Busy.class,
					(busy) -> assertThat(busy.holder()).isEqualTo(WAITER.owner()));
			await().until(() -> hinted.contains(WAITER.owner()));
			assertThat(await(other.acquire(WAITER, true))).isInstanceOf(Granted.class);
			assertThat(await(other.release(WAITER))).isTrue();
			assertThat(acquire(REQUEST)).isInstanceOf(Granted.class);
			await(this.store.release(REQUEST));
		}
		finally {
			other.stop();
		}
	}

	/**
	 * Return a store whose waiters are told of their turns.
	 */
	private RedlockLockStore waiting(List<String> hinted) {
		RedlockLockStore store = Turns.prolong(this.nodes.store());
		await(store.start("waiter@host/1:random", new NoWaiters() {

			@Override
			public void hinted(String owner) {
				hinted.add(owner);
			}

		}));
		store.listen();
		await().until(() -> this.nodes.all()
			.stream()
			.allMatch((node) -> node.cli("PUBLISH", "lock:hints:waiter@host/1:random", "").equals(1L)));
		return store;
	}

	private AcquireReply acquireOrWait(LeaseRequest request) {
		return await(this.store.acquire(request, true));
	}

}

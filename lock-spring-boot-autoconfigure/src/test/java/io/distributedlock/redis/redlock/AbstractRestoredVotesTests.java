package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the votes for a renewed or extended lock on a node that has lost its data or
 * was away.
 */
abstract class AbstractRestoredVotesTests extends AbstractVotesTests {

	@Test
	void renewedLockSurvivesIfNodesLoseTheirDataOneAfterAnother() throws Exception {
		LockTemplate here = template();
		LockTemplate there = template();
		try {
			LockLease lease = here.acquire(SPEC.withTtl(Duration.ofMillis(1500)));
			await().until(() -> this.nodes.lockKeys().size() == 3);
			String owner = (String) this.nodes.server(0).cli("GET", "lock:{k}");
			CompletionStage<LockLease> waiter = CompletableFuture
				.supplyAsync(() -> there.acquire(SPEC.withTtl(Duration.ofMillis(900))));
			for (RedisServerProcess node : this.nodes.all()) {
				await().until(() -> node.cli("EXISTS", "lock:{k}:waiters").equals(1L));
				node.flushAll();
				await().untilAsserted(() -> assertThat(node.cli("GET", "lock:{k}")).isEqualTo(owner));
			}
			assertThat(lease.isHeld()).isTrue();
			assertThat(waiter.toCompletableFuture()).isNotDone();
			assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
			LockLease next = await(waiter);
			assertThat(next.fencingToken()).isGreaterThan(lease.fencingToken());
			next.close();
			await().until(() -> this.nodes.lockKeys().isEmpty());
		}
		finally {
			here.stop();
			there.stop();
		}
	}

	@Test
	void restoredLockKeepsTheHigherCounterOfItsNode() {
		Granted granted = (Granted) acquire(REQUEST);
		RedisServerProcess node = this.nodes.server(1);
		node.cli("DEL", "lock:{k}");
		String higher = Long.toString(granted.fencingToken() + 1_000);
		node.cli("SET", "lock:{k}:fence", higher, "PX", "60000");
		await(this.store.renew(List.of(REQUEST)));
		await().untilAsserted(() -> assertThat(node.cli("GET", "lock:{k}")).isEqualTo(REQUEST.owner()));
		assertThat(node.cli("GET", "lock:{k}:fence")).isEqualTo(higher);
		assertThat((Long) node.cli("PTTL", "lock:{k}")).isBetween(10_000L, 20_000L);
	}

	@Test
	void lockIsNotRestoredOnANodeThatAnotherProgramHasLocked() {
		acquire(REQUEST);
		RedisServerProcess node = this.nodes.server(1);
		node.cli("SET", "lock:{k}", "another program", "PX", "20000");
		await(this.store.renew(List.of(REQUEST)));
		await().during(DELAY).until(() -> "another program".equals(node.cli("GET", "lock:{k}")));
		assertThat(await(this.store.release(REQUEST))).isTrue();
	}

	@Test
	void releasedLockIsNotRestored() {
		acquire(REQUEST);
		this.nodes.server(1).cli("DEL", "lock:{k}");
		delayAllReplies();
		CompletionStage<?> renewal = this.store.renew(List.of(REQUEST));
		CompletionStage<Boolean> release = this.store.release(REQUEST);
		await(renewal);
		assertThat(await(release)).isTrue();
		await().during(2 * DELAY.toMillis(), TimeUnit.MILLISECONDS).until(() -> this.nodes.lockKeys().isEmpty());
	}

	/**
	 * The store must repeat the release for as long as the lock may exist, not only for
	 * its first time to live.
	 */
	@Test
	void extendedLockIsReleasedOnANodeThatComesBackLater() {
		LeaseRequest brief = new LeaseRequest("k", REQUEST.owner(), Duration.ofSeconds(1));
		assertThat(acquire(brief)).isInstanceOf(Granted.class);
		await(this.store.renew(List.of(new LeaseRequest("k", REQUEST.owner(), Duration.ofSeconds(60)))));
		await().until(() -> this.nodes.all().stream().allMatch((node) -> (Long) node.cli("PTTL", "lock:{k}") > 30_000));
		this.nodes.proxy(2).refuse();
		this.nodes.proxy(2).reset();
		await().until(() -> this.store.quorumMargin() == 0);
		assertThat(await(this.store.release(brief))).isTrue();
		await().pollDelay(Duration.ofMillis(1500)).until(() -> true);
		assertThat(this.nodes.server(2).cli("EXISTS", "lock:{k}")).isEqualTo(1L);
		this.nodes.proxy(2).pass();
		await().until(() -> this.nodes.lockKeys().isEmpty());
	}

	/**
	 * The store remembers the owner for the extended time.
	 */
	@Test
	void extendedLockIsNotForgottenAmongManyOthers() {
		LeaseRequest brief = new LeaseRequest("k", REQUEST.owner(), Duration.ofMillis(300));
		Granted granted = (Granted) acquire(brief);
		await(this.store.renew(List.of(new LeaseRequest("k", REQUEST.owner(), Duration.ofSeconds(60)))));
		await().pollDelay(Duration.ofMillis(500)).until(() -> true);
		for (int i = 0; i < 1100; i++) {
			acquire(new LeaseRequest("many-" + i, "test@host/1:random#many-" + i, Duration.ofSeconds(20)));
		}
		assertThat(acquire(brief)).isEqualTo(granted);
		assertThat(await(this.store.release(brief))).isTrue();
	}

	private LockTemplate template() {
		LockTemplate template = RedlockServers.template(this.nodes.store());
		template.start();
		return template;
	}

}

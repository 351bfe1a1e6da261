package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.RenewReply;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the votes for readers.
 */
abstract class AbstractReaderVotesTests extends AbstractVotesTests {

	@Test
	void withdrawalOfAnEarlierVoteDoesNotAffectARenewedReader() {
		LeaseRequest reader = new LeaseRequest("k", REQUEST.owner() + "~", REQUEST.ttl());
		Granted granted = (Granted) acquire(reader);
		RedisServerProcess node = this.nodes.server(0);
		String earlier = Long.toString(granted.fencingToken() - 1);
		await().until(() -> node.cli("ZSCORE", "lock:{k}:votes", reader.owner()) != null);
		node.cli("ZADD", "lock:{k}:votes", earlier, reader.owner());
		assertThat(await(this.store.renew(List.of(reader)))).containsExactly(RenewReply.RENEWED);
		await().untilAsserted(() -> assertThat(node.cli("ZSCORE", "lock:{k}:votes", reader.owner()))
			.isEqualTo(Long.toString(FencingTokens.last(granted.fencingToken()))));
		assertThat(share(node, "withdraw", reader.owner(), earlier, "20000")).isEqualTo(0L);
		assertThat(node.cli("ZSCORE", "lock:{k}:readers", reader.owner())).isNotNull();
	}

	@Test
	void readerAfterAKeptLockHasAHigherFencingTokenThanTheWriterBefore() {
		RedisServerProcess node = this.nodes.server(0);
		long writer = WallClock.system().micros();
		node.cli("SET", "lock:{k}:fence", Long.toString(writer), "PX", "60000");
		assertThat(share(node, "acquire", "a@host/1:random#1~", "20000", Long.toString(writer + 100), "60000"))
			.isEqualTo(1L);
		assertThat(share(node, "keep", "a@host/1:random#1~", "10000")).isEqualTo(1L);
		assertThat(share(node, "acquire", "b@host/1:random#1~", "20000", Long.toString(writer - 100), "60000"))
			.isEqualTo(-writer);
	}

	@Test
	void readerEntersOnItsTurnAlthoughAWriterWaits() {
		RedisServerProcess node = this.nodes.server(0);
		assertThat(acquireOn(node, "a@host/1:random#1~", "20000")).isEqualTo(1L);
		node.cli("ZADD", "lock:{k}:waiters", "1", WAITER.owner());
		node.cli("SET", "lock:hints:waiter@host/1:random", "", "PX", "20000");
		node.cli("SET", "lock:{k}:turn", "b@host/1:random#1~", "PX", "20000");
		assertThat(acquireOn(node, "c@host/1:random#1~", "20000")).isInstanceOf(List.class);
		assertThat(acquireOn(node, "b@host/1:random#1~", "20000")).isEqualTo(1L);
		assertThat(acquireOn(node, "c@host/1:random#1~", "20000")).isInstanceOf(List.class);
	}

	@Test
	void readersWhoseLeasesHaveRunOutAreRemovedWhileOthersRead() {
		RedisServerProcess node = this.nodes.server(0);
		acquireOn(node, "long@host/1:random#1~", "20000");
		for (int i = 0; i < 20; i++) {
			assertThat(acquireOn(node, "short@host/1:random#%d~".formatted(i), "1")).isEqualTo(1L);
		}
		await().untilAsserted(() -> {
			assertThat(acquireOn(node, "next@host/1:random#1~", "20000")).isEqualTo(1L);
			assertThat(node.cli("ZCARD", "lock:{k}:readers")).isEqualTo(2L);
			assertThat(node.cli("ZCARD", "lock:{k}:votes")).as("with that for all owners before").isEqualTo(3L);
		});
	}

	/**
	 * A node may have voted for a later owner in vain before it gets the restored reader.
	 */
	@Test
	void writerIsToldOfARestoredReader() {
		String reader = "a@host/1:random#1~";
		for (RedisServerProcess node : this.nodes.all()) {
			node.cli("SET", "lock:{k}:fence", "2000", "PX", "60000");
			assertThat(share(node, "restore", reader, "20000", "1000", "60000")).isEqualTo(1L);
		}
		assertThat(acquire(REQUEST)).isInstanceOfSatisfying(Busy.class,
				(busy) -> assertThat(busy.holder()).isEqualTo(reader));
	}

	@Test
	void fullNodesRenewAndReleaseReaders() {
		LeaseRequest reader = new LeaseRequest("shared", "test@host/1:random#2~", REQUEST.ttl());
		assertThat(acquire(REQUEST)).isInstanceOf(Granted.class);
		assertThat(acquire(reader)).isInstanceOf(Granted.class);
		for (int i = 0; i < 3; i++) {
			NodeFault.OUT_OF_MEMORY.inject(this.nodes, i);
		}
		assertThat(await(this.store.renew(List.of(reader, REQUEST)))).containsOnly(RenewReply.RENEWED);
		assertThat(await(this.store.release(reader))).isTrue();
		assertThat(await(this.store.release(REQUEST))).isTrue();
	}

	/**
	 * All readers have the same owner ID on a node, so a late release would end the
	 * leases of others.
	 */
	@Test
	void forcedReleaseDoesNotAffectLaterReadersOnANodeThatWasAway() {
		RedisServerProcess away = this.nodes.server(2);
		assertThat(acquire(new LeaseRequest("k", "test@host/1:random#1~", REQUEST.ttl()))).isInstanceOf(Granted.class);
		await().until(() -> this.nodes.lockKeys().contains(away.port() + " lock:{k}"));
		this.nodes.proxy(2).refuse();
		this.nodes.proxy(2).reset();
		await().until(() -> this.store.quorumMargin() == 0);
		assertThat(await(this.store.forceRelease("k")).holder()).isNotNull();
		assertThat(this.nodes.server(0).cli("EXISTS", "lock:{k}")).isEqualTo(0L);
		this.nodes.proxy(2).pass();
		await().until(() -> this.store.quorumMargin() == 1);
		await().during(Duration.ofSeconds(2)).until(() -> away.cli("EXISTS", "lock:{k}").equals(1L));
	}

	@Test
	void readerMayKeepTheLockForLongerThanItsLease() {
		RedisServerProcess node = this.nodes.server(0);
		acquireOn(node, "a@host/1:random#1~", "5000");
		assertThat(share(node, "keep", "a@host/1:random#1~", "20000")).isEqualTo(1L);
		assertThat(List.of("lock:{k}", "lock:{k}:readers", "lock:{k}:votes"))
			.allSatisfy((key) -> assertThat((Long) node.cli("PTTL", key)).isGreaterThan(10_000L));
	}

	private static Object acquireOn(RedisServerProcess node, String reader, String ttl) {
		return share(node, "acquire", reader, ttl, "1000", "60000");
	}

	private static Object share(RedisServerProcess node, String... arguments) {
		List<String> command = new ArrayList<>(List.of("EVAL", source(RedlockServers.SCRIPTS.share), "1", "lock:{k}"));
		command.addAll(List.of(arguments));
		return node.cli(command.toArray(String[]::new));
	}

}

package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockLease;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.LockToken;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.FaultProxy;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for lock tokens and other owners whose votes are missing on a node.
 */
abstract class AbstractMissingVotesTests extends AbstractVotesTests {

	@Test
	void firstLockTokenReachesASlowNode() {
		this.nodes.server(2).cli("SCRIPT", "FLUSH");
		LockTemplate locks = RedlockServers.template(this.nodes.proxiedStore(RedlockServers.patient()));
		try {
			LockLease lease = acquireOnAllNodes(locks);
			this.nodes.proxy(2).freeze();
			lease.toLockToken(Duration.ofMinutes(1));
			this.nodes.proxy(2).pass();
			awaitLockTokenOnAllNodes();
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void lockTokenIsNotCalledInvalidWhileTheNodeThatDecidesIsAway() {
		LockTemplate locks = RedlockServers.template(this.nodes.proxiedStore(RedlockServers.settings()));
		try {
			LockToken token = acquireOnAllNodes(locks).toLockToken(Duration.ofMinutes(1));
			awaitLockTokenOnAllNodes();
			this.nodes.server(1).cli("DEL", "lock:{k}");
			this.nodes.proxy(2).cutWhen((request) -> true);
			assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> locks.execute(SPEC.withWaitTime(Duration.ZERO), token, LockLease::key));
			this.nodes.heal();
			Awaitility.await()
				.ignoreException(LockStoreUnavailableException.class)
				.until(() -> "k".equals(locks.execute(SPEC, token, LockLease::key)));
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void releasedLockTokenIsInvalidAlthoughAnotherOwnerIsInDoubt() {
		LockTemplate locks = RedlockServers.template(this.nodes.proxiedStore(RedlockServers.settings()));
		try {
			LockToken token = acquireOnAllNodes(locks).toLockToken(Duration.ofMinutes(1));
			awaitLockTokenOnAllNodes();
			this.nodes.all().forEach((node) -> node.cli("DEL", "lock:{k}"));
			this.nodes.server(0).cli("SET", "lock:{k}", REQUEST.owner());
			this.nodes.proxy(2).cutWhen((request) -> true);
			assertThatExceptionOfType(InvalidLockTokenException.class)
				.isThrownBy(() -> locks.execute(SPEC, token, LockLease::key));
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void ownerThatKeepsOthersOutWhileANodeIsAwayIsShownAndCanBeReleasedByForce() {
		this.nodes.server(0).cli("SET", "lock:{k}", REQUEST.owner(), "EX", "100");
		this.nodes.proxy(2).cutWhen((request) -> true);
		assertThat(await(this.store.inspect("k")).holder()).isEqualTo(REQUEST.owner());
		assertThat(await(this.store.forceRelease("k")).holder()).isEqualTo(REQUEST.owner());
		assertThat(await(this.store.inspect("k")).holder()).isNull();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void ownerInTransitIsNoOutageWhileANodeIsAway(boolean lockToken) {
		// This loads the script on all nodes, so that each look is one request
		this.nodes.all().forEach((node) -> node.cli("SET", "lock:{k}", REQUEST.owner()));
		await(this.store.scan(null, 10));
		this.nodes.server(0)
			.cli("SET", "lock:{k}", lockToken ? "test@host/1:token#%s.1..".formatted("h".repeat(43)) : REQUEST.owner());
		this.nodes.server(1).cli("DEL", "lock:{k}");
		this.nodes.proxy(2).cutWhen((request) -> true);
		// The proxy tests its rules before it passes a request on
		this.nodes.proxy(0).cutWhen(FaultProxy.nth(2, (request) -> request.contains("lock:{k}")).and((request) -> {
			this.nodes.server(0).cli("DEL", "lock:{k}");
			return false;
		}));
		assertThat(await(this.store.inspect("k")).holder()).isNull();
	}

	/**
	 * The first node has missed an extension from 10 to 40 seconds, and the last one
	 * hangs. The lease of the use is longer, so the use ends by setting the expiry.
	 */
	@Test
	void useOfALockTokenKeepsAnExtensionThatANodeHasMissed() {
		LockTemplate locks = RedlockServers.template(this.nodes.proxiedStore(RedlockServers.settings()));
		try {
			LockToken token = acquireOnAllNodes(locks).toLockToken(Duration.ofSeconds(40));
			awaitLockTokenOnAllNodes();
			this.nodes.server(0).cli("PEXPIRE", "lock:{k}", "10000");
			this.nodes.proxy(2).freeze();
			locks.execute(SPEC.withTtl(Duration.ofMinutes(1)), token, LockLease::key);
			for (int i = 0; i < 2; i++) {
				assertThat((Long) this.nodes.server(i).cli("PTTL", "lock:{k}")).isBetween(20_000L, 45_000L);
			}
		}
		finally {
			locks.stop();
		}
	}

	/**
	 * The first two nodes reply first and disagree, so the last one decides. The second
	 * one then hangs, so that the store waits for the last one however slow it is.
	 */
	@ParameterizedTest
	@ValueSource(ints = { 20, 100 })
	void lockTokenExpiresWhenAMajorityOfAllNodesSaysSo(int seconds) {
		String owner = "test@host/1:token#%s.1..".formatted("h".repeat(43));
		List<Integer> times = List.of(20, 100, seconds);
		for (int i = 0; i < 3; i++) {
			this.nodes.server(i).cli("SET", "lock:{k}", owner, "EX", times.get(i).toString());
		}
		// This loads the script on all nodes, so that each inspection is one request
		await(this.store.scan(null, 10));
		Predicate<String> inspection = (request) -> request.contains("lock:{k}");
		this.nodes.proxy(1).delayReplyWhen(FaultProxy.nth(2, inspection), Duration.ofHours(1));
		this.nodes.proxy(2).delayReplyWhen(FaultProxy.nth(1, inspection), DELAY);
		assertThat(await(this.store.inspect("k")).remaining()).isBetween(Duration.ofSeconds(seconds - 10),
				Duration.ofSeconds(seconds));
	}

	/**
	 * A majority grants a lock, so on a busy machine the last node may lack it.
	 */
	private LockLease acquireOnAllNodes(LockTemplate locks) {
		return Awaitility.await().pollInSameThread().atMost(Duration.ofSeconds(30)).until(() -> {
			LockLease lease = locks.acquire(SPEC);
			if (this.nodes.all()
				.stream()
				.map((node) -> String.valueOf(node.cli("GET", "lock:{k}")))
				.distinct()
				.count() == 1) {
				return Optional.of(lease);
			}
			lease.release();
			return Optional.<LockLease>empty();
		}, Optional::isPresent).orElseThrow();
	}

	private void awaitLockTokenOnAllNodes() {
		Awaitility.await()
			.until(() -> this.nodes.all()
				.stream()
				.allMatch((node) -> String.valueOf(node.cli("GET", "lock:{k}")).contains(":token#")));
	}

}

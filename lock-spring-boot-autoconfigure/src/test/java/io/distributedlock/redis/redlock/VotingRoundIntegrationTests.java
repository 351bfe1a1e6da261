package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Objects;

import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.spy;

/**
 * The votes of a majority grant a lock only while part of its lease is left. A round is
 * told how long it has taken, so that no test waits for a lease.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("boot-neutral")
class VotingRoundIntegrationTests {

	private static final Duration TTL = Duration.ofSeconds(100);

	/**
	 * The ttl, less a hundredth for the drift of the clocks and 2 ms for the precision of
	 * Redis.
	 */
	private static final int VALID_MILLIS = 98_998;

	@AutoClose
	private final RedlockServers nodes = RedlockServers.start(3);

	private Quorum quorum;

	private int tests;

	private QuorumOwner owner;

	private long token;

	@BeforeAll
	void start() {
		this.quorum = RedlockServers.startQuorum(this.nodes.all(), RedlockServers.patient());
	}

	@AfterAll
	void stop() {
		this.quorum.stop();
	}

	@BeforeEach
	void chooseLock() {
		String key = "key-" + this.tests++;
		this.owner = this.quorum.owners().of(new LeaseRequest(key, "owner-of-" + key, TTL));
		this.token = this.quorum.fencingTokens().propose(key, this.quorum.fencingTokens().now(), 0);
	}

	@Test
	void votesGrantALockWhilePartOfItsLeaseIsLeft() {
		assertThat(tokenGrantedAfterARoundOf(VALID_MILLIS - 1)).isEqualTo(this.token);
	}

	@ParameterizedTest
	@ValueSource(ints = { VALID_MILLIS, 2 * VALID_MILLIS })
	void ownerNeedsNewVotesIfItsLeaseMayHaveEndedDuringTheRound(int millis) {
		assertThat(tokenGrantedAfterARoundOf(millis)).isGreaterThan(this.token);
	}

	@Test
	void timeOfARoundCountsFromBeforeItsRequest() {
		VotingRound round = round();
		long before = System.nanoTime();
		grantedToken(round);
		long taken = System.nanoTime() - before;
		assertThat(round.elapsed()).isGreaterThanOrEqualTo(taken);
	}

	private long tokenGrantedAfterARoundOf(int millis) {
		VotingRound round = spy(round());
		willReturn(Duration.ofMillis(millis).toNanos()).given(round).elapsed();
		return grantedToken(round);
	}

	private VotingRound round() {
		return new VotingRound(this.quorum, this.owner, this.token, 0, false);
	}

	private long grantedToken(VotingRound round) {
		round.start();
		return Patience.await().until(this.owner::grantedToken, Objects::nonNull);
	}

}

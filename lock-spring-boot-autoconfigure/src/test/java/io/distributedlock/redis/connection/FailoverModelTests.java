package io.distributedlock.redis.connection;

import java.util.stream.LongStream;

import io.distributedlock.redis.connection.FailoverModel.Failover;
import io.distributedlock.redis.connection.FailoverModel.Result;
import io.distributedlock.redis.connection.FailoverModel.Rule;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Checks the rule of {@code wait-for-replicas} with the {@link FailoverModel}. The system
 * property {@code failover.runs} sets the number of seeds.
 */
@Tag("boot-neutral")
class FailoverModelTests {

	private static final long RUNS = Long.getLong("failover.runs", 200);

	@ParameterizedTest
	@EnumSource
	void formerPrimaryConfirmsNoLockThatThePromotedReplicaLacks(Failover kind) {
		for (long seed = 0; seed < RUNS; seed++) {
			Result result = new FailoverModel(seed, Rule.COMPLETE).withFailover(kind).run();
			assertThat(result.lostLockAt()).as("lock on the former primary with seed %d", seed).isNull();
			assertThat(result.moved()).as("move to the new primary with seed %d", seed).isTrue();
		}
	}

	@Test
	void restartStopsLocksForLessThanFourSecondsWhileOneSentinelAnswers() {
		for (long seed = 0; seed < RUNS / 4; seed++) {
			assertThat(new FailoverModel(seed, Rule.COMPLETE).withRestart().run().longestRefusal())
				.as("milliseconds without a lock with seed %d", seed)
				.isLessThan(4000);
		}
	}

	@Test
	void oneSentinelThatIsCutOffDoesNotStopLocks() {
		for (long seed = 0; seed < RUNS / 4; seed++) {
			// If another goes silent before its next ping, it is ignored 3 s later
			assertThat(new FailoverModel(seed, Rule.COMPLETE).withRestart().withSentinelCutOff().run().longestRefusal())
				.as("milliseconds without a lock with seed %d", seed)
				.isLessThan(4500);
		}
	}

	@ParameterizedTest
	@CsvSource({ "TRUSTS_THE_TIMER, PLANNED", "FORGETS_AT_RESTART, PRIMARY_RESTARTS",
			"TRUSTS_THE_BACKLOG, INSTANCE_STARTS_IN_OUTAGE", "IGNORES_PINGS, PRIMARY_IS_CUT_OFF" })
	void modelFindsTheFaultOfAnIncompleteRule(Rule rule, Failover kind) {
		assertThat(LongStream.range(0, 20).mapToObj((seed) -> new FailoverModel(seed, rule).withFailover(kind).run()))
			.anyMatch((result) -> result.lostLockAt() != null);
	}

}

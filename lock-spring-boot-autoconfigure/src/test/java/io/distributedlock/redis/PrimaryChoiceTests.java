package io.distributedlock.redis;

import java.util.List;
import java.util.concurrent.TimeUnit;

import io.distributedlock.redis.PrimarySource.Report;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.models.partitions.ClusterPartitionParser;
import io.lettuce.core.cluster.models.partitions.Partitions;
import org.junit.jupiter.api.Test;

import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests of how {@link Sentinels}, {@link StaticNodes} and {@link LockClusterClient}
 * choose among servers that disagree.
 */
class PrimaryChoiceTests {

	private static final RedisURI A = RedisURI.create("a", 1);

	private static final RedisURI B = RedisURI.create("b", 1);

	private final RedisSentinelConfiguration configuration = new RedisSentinelConfiguration();

	private final Sentinels sentinels = new Sentinels(this.configuration,
			new RedisUris(this.configuration, LettuceClientConfiguration.defaultConfiguration()));

	private final StaticNodes nodes = new StaticNodes(List.of(A, B));

	@Test
	void sentinelWithTheHighestEpochDecidesWhileItReplies() {
		assertThat(this.sentinels.choose(A, List.of(primary(A, 1, 0), primary(A, 1, 0), primary(B, 2, 0))))
			.isEqualTo(B);
		assertThat(this.sentinels.choose(B, List.of(primary(B, 2, 0), primary(A, 0, 4)))).isEqualTo(A);
	}

	@Test
	void oneRebuiltSentinelOfThreeIsFollowedThroughItsNextFailover() {
		assertThat(this.sentinels.choose(A, List.of(primary(B, 2, 0), primary(B, 2, 0), primary(B, 2, 0))))
			.isEqualTo(B);
		assertThat(this.sentinels.choose(B, List.of(primary(A, 0, 4), primary(B, 2, 0), primary(B, 2, 0))))
			.isEqualTo(A);
		assertThat(this.sentinels.choose(A, List.of(primary(B, 1, 5), primary(B, 2, 0), primary(B, 2, 0))))
			.isEqualTo(B);
	}

	@Test
	void lowerEpochAtTheOnlyAddressCountsOnceSentinelsWouldHaveCaughtUp() {
		assertThat(this.sentinels.choose(A, List.of(primary(B, 2, 0)))).isEqualTo(B);
		assertThat(this.sentinels.choose(B, List.of(primary(A, 1, 2)))).isEqualTo(B);
		assertThat(this.sentinels.choose(B, List.of(primary(A, 1, 4)))).isEqualTo(A);
	}

	@Test
	void withoutEpochsTheMajorityOfSentinelsDecidesAndATieChangesNothing() {
		assertThat(this.sentinels.choose(A, List.of(primary(A, 0, 0), primary(B, 0, 0), primary(B, 0, 0))))
			.isEqualTo(B);
		assertThat(this.sentinels.choose(B, List.of(primary(A, 0, 0), primary(B, 0, 0)))).isEqualTo(B);
	}

	@Test
	void promotedNodeTakesOverOnlyWhenThePrimaryIsSilent() {
		assertThat(this.nodes.choose(null, List.of(primary(A, 5, 0), new Report(B, false, 0, 0)))).isEqualTo(A);
		assertThat(this.nodes.choose(A, List.of(primary(A, 5, 1), primary(B, 6, 1)))).isEqualTo(A);
		assertThat(this.nodes.choose(A, List.of(primary(A, 5, 1), primary(B, 6, 2)))).isEqualTo(B);
	}

	@Test
	void formerPrimaryThatHasRestartedEmptyDoesNotTakeOverAfterAHiccup() {
		assertThat(this.nodes.choose(null, List.of(primary(A, 0, 0), primary(B, 5, 0)))).isEqualTo(B);
		assertThat(this.nodes.choose(B, List.of(primary(A, 0, 1), primary(B, 5, 1)))).isEqualTo(B);
		assertThat(this.nodes.choose(B, List.of(primary(A, 0, 5), primary(B, 5, 1)))).isNull();
		assertThat(this.nodes.choose(B, List.of(primary(A, 0, 12), primary(B, 5, 1)))).isEqualTo(A);
	}

	@Test
	void onlyALaterViewOfTheSameClusterSupersedesTheKnownOne() {
		Partitions before = ClusterPartitionParser
			.parse("a a:1 master - 0 0 1 connected 0-9\nb b:1 slave a 0 0 1 connected");
		Partitions after = ClusterPartitionParser
			.parse("a a:1 master,fail - 0 0 1 connected\nb b:1 master - 0 0 2 connected 0-9");
		Partitions foreign = ClusterPartitionParser.parse("c a:1 master - 0 0 9 connected 0-9");
		assertThat(LockClusterClient.supersedes(after, before)).isTrue();
		assertThat(LockClusterClient.supersedes(before, after)).isFalse();
		assertThat(LockClusterClient.supersedes(after, after)).isFalse();
		assertThat(LockClusterClient.supersedes(foreign, after)).isFalse();
	}

	private static Report primary(RedisURI node, long version, long second) {
		return new Report(node, true, version, TimeUnit.SECONDS.toNanos(second));
	}

}

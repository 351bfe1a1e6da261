package io.distributedlock.sample;

import java.time.Duration;
import java.util.List;

import com.jayway.jsonpath.JsonPath;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The instances of the sample have one leader.
 */
@Tag("full")
@Tag("nightly")
@Timeout(300)
class LeaderIntegrationTests {

	@Test
	void anotherInstanceIsElectedWhenTheLeaderIsKilled() {
		try (TwoInstances instances = new TwoInstances()) {
			boolean first = awaitLeader(instances.first()) == instances.first().pid();
			SampleInstance leader = first ? instances.first() : instances.second();
			SampleInstance other = first ? instances.second() : instances.first();
			assertThat(awaitLeader(other)).isEqualTo(leader.pid());
			leader.kill();
			Awaitility.await().atMost(Duration.ofSeconds(60)).until(() -> awaitLeader(other) == other.pid());
		}
	}

	/**
	 * Return the process that the page of an instance shows as the leader.
	 */
	private static long awaitLeader(SampleInstance instance) {
		try (EventStream events = EventStream.open(instance.url())) {
			List<Number> pids = List.of();
			while (pids.isEmpty()) {
				pids = JsonPath.read(events.next(), "$..leader.lock.holder.pid");
			}
			return pids.getFirst().longValue();
		}
	}

}

package io.distributedlock.redis;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for several actions on a shared lock in one script call, which remembers the lock
 * from one action to the next.
 */
@RedisServerTest
class SharedBatchesIntegrationTests {

	private static final String KEY = "lock:{catalogue}";

	private static final String SCRIPT = new String(
			LockScripts.of("grants:", Duration.ofMinutes(10), LockStore.TOKENS_PER_GRANT).runShared().source(),
			StandardCharsets.UTF_8);

	@SharedRedis
	private RedisServerProcess redis;

	private final Set<String> holders = new HashSet<>();

	private long lastToken;

	@Test
	void readerDoesNotOvertakeAWriterOfTheSameCall() {
		List<?> replies = run(List.of(new Action("try", "a~"), new Action("try", "b~"), new Action("poll 0", "writer"),
				new Action("try", "c~")));
		assertThat(replies.stream().map(Long.class::isInstance)).containsExactly(true, true, false, false);
	}

	@Test
	void randomActionsKeepAllLimitsAndGetRisingTokens() {
		Random random = new Random(1);
		List<String> verbs = List.of("try", "try", "release", "release", "renew");
		List<String> names = List.of("a~", "b~", "c~", "d~2", "e~3", "f~3");
		for (int call = 0; call < 300; call++) {
			List<Action> actions = Stream.generate(
					() -> new Action(verbs.get(random.nextInt(verbs.size())), names.get(random.nextInt(names.size()))))
				.limit(random.nextBoolean() ? 1 : 20)
				.toList();
			List<?> replies = run(actions);
			for (int i = 0; i < actions.size(); i++) {
				assertReply(actions.get(i), replies.get(i));
			}
			assertThat(this.redis.cli("EXISTS", KEY)).isEqualTo(this.holders.isEmpty() ? 0L : 1L);
			assertThat(List.of(this.redis.cli("PTTL", KEY + ":holders"), this.redis.cli("PTTL", KEY + ":fence")))
				.as("times to live")
				.doesNotContain(-1L);
		}
	}

	private void assertReply(Action action, Object reply) {
		boolean held = this.holders.contains(action.name());
		if (!action.verb().equals("try")) {
			assertThat(reply).as("%s", action).isEqualTo(held ? 1L : 0L);
			if (action.verb().equals("release")) {
				this.holders.remove(action.name());
			}
		}
		else if (held || this.holders.size() < action.permits()) {
			assertThat((Long) reply).as("%s", action).isGreaterThan(this.lastToken);
			this.lastToken = (Long) reply + LockStore.TOKENS_PER_GRANT - 1;
			this.holders.add(action.name());
		}
		else {
			assertThat(reply).as("%s", action).isInstanceOf(List.class);
		}
	}

	private List<?> run(List<Action> actions) {
		List<String> command = new ArrayList<>(List.of("EVAL", SCRIPT, Integer.toString(4 * actions.size())));
		actions.forEach((action) -> command
			.addAll(List.of(KEY, KEY + ":fence", KEY + ":queue", (action.permits() > 1) ? KEY + ":holders" : KEY)));
		actions.forEach((action) -> command.addAll(List.of(action.verb(), action.owner(), "600000")));
		Object reply = this.redis.cli(command.toArray(String[]::new));
		return (reply instanceof List<?> replies) ? replies : List.of(reply);
	}

	private record Action(String verb, String name) {

		String owner() {
			return "test@host/1:random#" + this.name;
		}

		int permits() {
			return LeaseRequest.permits(owner());
		}

	}

}

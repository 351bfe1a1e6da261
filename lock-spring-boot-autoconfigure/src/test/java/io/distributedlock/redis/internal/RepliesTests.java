package io.distributedlock.redis.internal;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;

import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

class RepliesTests {

	@Test
	void timeOfTheLatestGrantIsThatOfAnExclusiveHolderOnly() {
		assertThat(heldBy("app@host/1:random#7").heldFor()).isEqualTo(Duration.ofSeconds(3));
		assertThat(heldBy("app@host/1:random#7~").heldFor()).isNull();
		assertThat(heldBy("app@host/1:random#7~5").heldFor()).isNull();
	}

	private static LockState heldBy(String holder) {
		long grantedAt = 1_000_000;
		return Replies.lockState("k", List.of(holder.getBytes(StandardCharsets.UTF_8), 500L,
				grantedAt + LockStore.TOKENS_PER_GRANT - 1, grantedAt + 3_000_000));
	}

}

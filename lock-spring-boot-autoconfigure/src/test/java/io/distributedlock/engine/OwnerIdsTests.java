package io.distributedlock.engine;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.Set;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

class OwnerIdsTests {

	@Test
	void ownerIdNamesApplicationHostAndProcess() {
		OwnerIds ownerIds = OwnerIds.create("my orders:app#1");
		assertThat(OwnerIds.describe(ownerIds.next(), null)).satisfies((holder) -> {
			assertThat(holder.application()).isEqualTo("my_orders_app_1");
			assertThat(holder.host()).matches("[\\w.-]+");
			assertThat(holder.pid()).isEqualTo(ProcessHandle.current().pid());
			assertThat(holder.since()).isNull();
			assertThat(ownerIds.instance()).startsWith(holder.instance() + ":");
		});
	}

	@Test
	void ownerIdsDifferWithinAndBetweenInstances() {
		OwnerIds one = OwnerIds.create("app");
		OwnerIds two = OwnerIds.create("app");
		Set<String> ownerIds = new HashSet<>();
		for (int i = 0; i < 1000; i++) {
			assertThat(ownerIds.add(one.next())).isTrue();
			assertThat(ownerIds.add(two.next())).isTrue();
		}
	}

	@Test
	void longApplicationNameIsCut() {
		assertThat(OwnerIds.create("x".repeat(1000)).next()).hasSizeLessThan(256);
	}

	@Test
	void descriptionOfAHolderSaysSinceWhenItHasTheLock() {
		String ownerId = OwnerIds.create("app").next();
		Instant since = OwnerIds.describe(ownerId, Duration.ofMinutes(1)).since();
		assertThat(since).isCloseTo(Instant.now().minus(Duration.ofMinutes(1)), within(5, ChronoUnit.SECONDS));
	}

	@ParameterizedTest
	@ValueSource(strings = { "x", "", "secret:token", "a@b", "a@b/1:no-count", ":#@", "8b0c63ad-0f2c", "a@b/c:d#1",
			"a@b/99999999999999999999:d#1" })
	void ownerIdOfAnotherProgramIsNotShown(String ownerId) {
		assertThat(OwnerIds.describe(ownerId, Duration.ZERO)).isNull();
	}

}

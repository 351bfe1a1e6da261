package io.distributedlock.engine;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.testsupport.PersianLocale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

class OwnerIdsTests {

	@Test
	@ExtendWith(PersianLocale.class)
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
	void copiesOfASnapshotCreateDifferentOwnerIds() {
		AtomicLong age = new AtomicLong();
		OwnerIds one = new OwnerIds("app@host/1:same", () -> age.addAndGet(1000));
		OwnerIds copy = new OwnerIds("app@host/1:same", () -> age.addAndGet(1000));
		assertThat(List.of(one.next(), copy.next(), one.next(), copy.next())).doesNotHaveDuplicates()
			.allMatch((ownerId) -> ownerId.matches("app@host/1:same#\\d+"));
	}

	@Test
	void countFollowsTheMonotonicClock() {
		OwnerIds ownerIds = OwnerIds.create("app");
		long start = System.nanoTime();
		await().pollInterval(Duration.ofMillis(1)).until(() -> System.nanoTime() - start > 1000);
		assertThat(Long.parseLong(ownerIds.next().replaceFirst(".*#", ""))).isGreaterThan(1000);
	}

	@ParameterizedTest
	@ValueSource(longs = { 500, 400, -500 })
	void countRisesEvenIfTheClockDoesNot(long laterAge) {
		AtomicLong age = new AtomicLong(500);
		OwnerIds ownerIds = new OwnerIds("app", () -> age.getAndSet(laterAge));
		assertThat(List.of(ownerIds.next(), ownerIds.next())).containsExactly("app#500", "app#501");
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

package io.distributedlock.transaction;

import java.time.Duration;
import java.time.Instant;
import java.util.Date;

import io.distributedlock.transaction.Columns.Call;
import jakarta.persistence.EntityManager;
import org.junit.jupiter.api.Test;

import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that what a column does to a time is told from what another writer does.
 */
class StoredFormTests extends AbstractJpaTests {

	private static final Instant EXACT = Instant.parse("2026-12-31T10:30:00.123456789Z");

	@Test
	void ownTimesAreNeitherReplacedNorTakenForAChange() {
		inView(FACTORY, (view) -> {
			Call call = new Call();
			call.id = 1;
			call.billed = Date.from(EXACT);
			call.rings = new Instant[] { EXACT };
			call.answered = EXACT;
			save(view, call);
			inLock(() -> inTransaction(() -> call.cents++));
			inLock(() -> view.find(Call.class, 1L));
			assertThat(call.billed).isEqualTo(Date.from(EXACT));
			assertThat(call.rings).containsExactly(EXACT);
			assertThat(call.answered).isEqualTo(EXACT);
		});
	}

	@Test
	void reloadSeesThatAnotherWriterHasDroppedAFraction() {
		inView(FACTORY, (view) -> {
			Call call = new Call();
			call.id = 2;
			call.credit = Duration.ofMillis(1400);
			call.ended = Instant.ofEpochMilli(1400);
			call.pauses.add(Duration.ofMillis(1400));
			save(view, call);
			commit("update PhoneCall set credit = 1e9, ended = date_trunc(second, ended) where id = 2;"
					+ "update PhoneCall_pauses set pauses = 1e9");
			inLock(() -> view.find(Call.class, 2L));
			assertThat(call.credit).hasMillis(1000);
			assertThat(call.ended).isEqualTo(Instant.ofEpochSecond(1));
			assertThat(call.pauses).containsExactly(Duration.ofSeconds(1));
		});
	}

	@Test
	void guardSeesThatAnotherWriterHasShortenedADuration() {
		inView(FACTORY, (view) -> {
			Call call = new Call();
			call.id = 3;
			call.credit = Duration.ofMillis(1400);
			save(view, call);
			commit("update PhoneCall set credit = 1e9 where id = 3");
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> inLock(() -> inTransaction(() -> call.cents++)));
		});
	}

	private void save(EntityManager view, Call call) {
		inTransaction(() -> view.persist(call));
	}

}

package io.distributedlock.transaction.hibernate;

import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.function.Consumer;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Columns.Call;
import io.distributedlock.transaction.hibernate.Columns.Sample;
import jakarta.persistence.EntityManager;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that what a column does to a value is told from what another writer does.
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

	@Test
	void valuesThatTheirColumnsHaveRoundedStayAndAreNotWrittenAgain() {
		withSample((sample) -> {
			commit("update Sample set uses = 5");
			inTransaction(() -> {
				this.locks.acquire(LockSpec.of("sample", sample.id)).release();
				assertThat(queriesOf(this.entities::flush)).isZero();
			});
			assertThat(sample).usingRecursiveComparison().ignoringFields("id", "uses").isEqualTo(new Sample());
			assertThat(sample.uses).isEqualTo(5);
		});
	}

	@ParameterizedTest
	@ValueSource(strings = { "name = 'ab '", "name = 'AB'", "name = null", "remark = ''", "code = 'ac'", "ratio = 10",
			"count = 11", "weight = 1.2346", "price = 10", "taken = date_trunc(day, taken)",
			"taken = date_trunc(minute, taken) - interval '1' second", "sent = sent + 1", "checks = array[checks[1]]",
			"checks = array[checks[1], checks[1]]" })
	void guardSeesASmallChangeThatTheColumnDoesNotExplain(String change) {
		withSample((sample) -> {
			commit("update Sample set " + change);
			assertConflictIn(() -> inLock(() -> sample.uses++));
		});
	}

	@Test
	void guardTakesATimeThatIsRoundedToTheSecondForTheWorkOfTheColumn() {
		withSample((sample) -> {
			commit("update Sample set taken = date_trunc(second, taken)");
			inTransaction(() -> inLock(() -> sample.uses++));
		});
		assertThat(column("select uses from Sample")).containsExactly("1");
	}

	private void withSample(Consumer<Sample> request) {
		inView(FACTORY, (view) -> {
			Sample sample = new Sample();
			save(view, sample);
			request.accept(sample);
		});
	}

	private void save(EntityManager view, Object entity) {
		inTransaction(() -> view.persist(entity));
	}

}

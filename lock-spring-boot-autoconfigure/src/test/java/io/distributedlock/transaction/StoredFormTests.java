package io.distributedlock.transaction;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;

import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that what a column does to a time is told from what another writer does.
 */
@Tag("full")
class StoredFormTests extends AbstractJpaTests {

	private static final EntityManagerFactory CALLS = factory("create", Call.class);

	private static final Instant EXACT = Instant.parse("2026-12-31T10:30:00.123456789Z");

	private final TransactionTemplate writes = new TransactionTemplate(new JpaTransactionManager(CALLS));

	@AfterAll
	static void close() {
		CALLS.close();
	}

	@Test
	void ownTimesAreNeitherReplacedNorTakenForAChange() {
		inView(CALLS, (view) -> {
			Call call = new Call();
			call.id = 1;
			call.billed = Date.from(EXACT);
			call.rings = new Instant[] { EXACT };
			call.answered = EXACT;
			save(view, call);
			inLock(() -> this.writes.executeWithoutResult((status) -> call.cents++));
			inLock(() -> view.find(Call.class, 1L));
			assertThat(call.billed).isEqualTo(Date.from(EXACT));
			assertThat(call.rings).containsExactly(EXACT);
			assertThat(call.answered).isEqualTo(EXACT);
		});
	}

	@Test
	void reloadSeesThatAnotherWriterHasDroppedAFraction() {
		inView(CALLS, (view) -> {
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
		inView(CALLS, (view) -> {
			Call call = new Call();
			call.id = 3;
			call.credit = Duration.ofMillis(1400);
			save(view, call);
			commit("update PhoneCall set credit = 1e9 where id = 3");
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> inLock(() -> this.writes.executeWithoutResult((status) -> call.cents++)));
		});
	}

	private void save(EntityManager view, Call call) {
		this.writes.executeWithoutResult((status) -> view.persist(call));
	}

	@Entity(name = "PhoneCall")
	static class Call {

		@Id
		long id;

		int cents;

		@Column(columnDefinition = "date")
		Date billed;

		@Column(columnDefinition = "timestamp(0) with time zone")
		Instant answered;

		Instant ended;

		Instant[] rings;

		Duration credit;

		@ElementCollection
		List<Duration> pauses = new ArrayList<>();

	}

}

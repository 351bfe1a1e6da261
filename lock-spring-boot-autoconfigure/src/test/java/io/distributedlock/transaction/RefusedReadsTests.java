package io.distributedlock.transaction;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

import io.distributedlock.LockSpec;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Version;
import org.hibernate.Hibernate;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.OptimisticLockType;
import org.hibernate.annotations.OptimisticLocking;
import org.hibernate.annotations.SQLSelect;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.IllegalTransactionStateException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that {@code stale-reads=fail} refuses the same old data for a query as for
 * {@code find}.
 */
@Tag("full")
class RefusedReadsTests extends AbstractJpaTests {

	private static final EntityManagerFactory TEAMS = factory("create", Team.class, Player.class, Coach.class,
			League.class);

	private static final String TRANSFER = "update Player set version = 1";

	private final EntityManager teams = SharedEntityManagerCreator.createSharedEntityManager(TEAMS);

	@AfterAll
	static void close() {
		TEAMS.close();
	}

	@BeforeEach
	void refuse() {
		this.locks.setTransactionHooks(PlainTransactions.refusingStaleReads());
		commit("""
				delete from Player; delete from Coach;
				merge into Team (id) values (1);
				merge into League (id) values (1);
				insert into Player (id, version, team) values (1, 0, 1);
				insert into Coach (id, wins, team) values (1, 0, 1)""");
	}

	@Test
	void refusesAnOutdatedChildWithAVersion() {
		for (String write : List.of(TRANSFER, TRANSFER + "; insert into Player (id, version, team) values (2, 0, 1)")) {
			assertRefused(write, () -> inLock(this::find));
			assertRefused(write, () -> inLock(this::query));
			assertRefused(write, () -> this.locks.execute(LockSpec.of("team", 1), (lease) -> query()));
		}
	}

	@Test
	void acceptsAQueryWhoseCollectionCanBeReloaded(CapturedOutput output) {
		after("insert into Player (id, version, team) values (2, 0, 1)",
				() -> inLock(() -> assertThat(query().players).hasSize(2)));
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void warnsOfAChildWithoutAVersionColumn(CapturedOutput output) {
		after("update Coach set wins = 1", () -> inLock(this::find));
		assertThat(output).containsOnlyOnce(WARNING).contains("$Coach was read before the lock");
	}

	@Test
	void warnsOfAChangedCollectionWithoutAVersionColumn(CapturedOutput output) {
		inView(TEAMS, (view) -> {
			Coach coach = view.find(Coach.class, 1L);
			coach.titles.add("cup");
			inLock(() -> view.find(Coach.class, 1L));
			assertThat(output).containsOnlyOnce(WARNING).contains("$Coach was changed before the lock");
			coach.wins++;
			assertThatExceptionOfType(IllegalTransactionStateException.class)
				.isThrownBy(() -> inLock(() -> view.find(Coach.class, 1L)));
		});
	}

	@Test
	void refusesAQueriedEntityWithItsOwnLoader() {
		inView(TEAMS, (view) -> {
			Hibernate.initialize(view.find(League.class, 1L).sponsors);
			assertThatExceptionOfType(IllegalTransactionStateException.class)
				.isThrownBy(() -> inLock(() -> this.teams.createQuery("from League", League.class).getSingleResult()))
				.withMessageContaining("$League with their loader");
		});
	}

	private void assertRefused(String write, Runnable caller) {
		refuse();
		assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> after(write, caller))
			.withMessageContaining("$Player was read before the lock");
	}

	private void after(String write, Runnable caller) {
		inView(TEAMS, (view) -> {
			find();
			commit(write);
			caller.run();
		});
	}

	private Team find() {
		return this.teams.find(Team.class, 1L);
	}

	private Team query() {
		return this.teams.createQuery("from Team", Team.class).getSingleResult();
	}

	@Entity(name = "Team")
	static class Team {

		@Id
		long id;

		@OneToMany(fetch = FetchType.EAGER)
		@JoinColumn(name = "team")
		Set<Player> players = new HashSet<>();

		@OneToMany(fetch = FetchType.EAGER)
		@JoinColumn(name = "team")
		Set<Coach> coaches = new HashSet<>();

	}

	@Entity(name = "Player")
	static class Player {

		@Id
		long id;

		@Version
		int version;

	}

	@Entity(name = "Coach")
	@DynamicUpdate
	@OptimisticLocking(type = OptimisticLockType.DIRTY)
	static class Coach {

		@Id
		long id;

		int wins;

		@ElementCollection
		Set<String> titles = new HashSet<>();

	}

	@Entity(name = "League")
	@SQLSelect(sql = "select id from League where id = ?")
	static class League {

		@Id
		long id;

		@ElementCollection
		Set<String> sponsors = new HashSet<>();

	}

}

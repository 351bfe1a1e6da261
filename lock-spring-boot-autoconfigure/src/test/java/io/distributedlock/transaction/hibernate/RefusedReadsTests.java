package io.distributedlock.transaction.hibernate;

import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.PlainTransactions;
import io.distributedlock.transaction.hibernate.Baskets.Account;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import io.distributedlock.transaction.hibernate.Teams.Coach;
import io.distributedlock.transaction.hibernate.Teams.League;
import io.distributedlock.transaction.hibernate.Teams.Team;
import org.hibernate.Hibernate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.transaction.IllegalTransactionStateException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that {@code stale-reads=fail} refuses the same stale data for a query as for
 * {@code find}.
 */
class RefusedReadsTests extends AbstractJpaTests {

	private static final String TRANSFER = "update Player set version = 1";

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
	void refusesAStaleChildWithAVersion() {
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
		inView(FACTORY, (view) -> {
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
	void refusesAChangedCollectionOfAnEntityWithAVersion() {
		assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> inTransaction(() -> {
			this.entities.find(Account.class, 900L).limits.put("day", 5);
			inLock(() -> this.entities.find(Account.class, 900L));
		}));
	}

	@Test
	void acceptsAnEntityThatTheLockedCodeHasChangedBeforeFindingIt() {
		inTransaction(() -> {
			Item item = this.entities.find(Item.class, 1L);
			inLock(() -> {
				item.stock--;
				this.entities.find(Item.class, 1L);
			});
		});
		assertThat(column("select stock from Item")).containsExactly("99");
	}

	@Test
	void refusesAQueriedEntityWithItsOwnLoader() {
		inView(FACTORY, (view) -> {
			Hibernate.initialize(view.find(League.class, 1L).sponsors);
			assertThatExceptionOfType(IllegalTransactionStateException.class)
				.isThrownBy(
						() -> inLock(() -> this.entities.createQuery("from League", League.class).getSingleResult()))
				.withMessageContaining("$League with their loader");
		});
	}

	private void assertRefused(String write, Runnable caller) {
		refuse();
		assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> after(write, caller))
			.withMessageContaining("$Player was read before the lock");
	}

	private void after(String write, Runnable caller) {
		inView(FACTORY, (view) -> {
			find();
			commit(write);
			caller.run();
		});
	}

	private Team find() {
		return this.entities.find(Team.class, 1L);
	}

	private Team query() {
		return this.entities.createQuery("from Team", Team.class).getSingleResult();
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Clubs.Poster;
import jakarta.persistence.FlushModeType;
import org.hibernate.Hibernate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for an entity whose {@code @PostLoad} runs a query, also when the library reads
 * its row.
 */
@Tag("internals")
class QueriesInCallbacksTests extends AbstractJpaTests {

	@BeforeEach
	void fillPosters() {
		commit("""
				delete from Poster_walls;
				merge into Poster (id, copies) values (1, 100), (2, 100);
				insert into Poster_walls (Poster_id, walls) values (1, 'north')""");
		Poster.onLoad = () -> this.entities.createQuery("select count(*) from Poster").getSingleResult();
	}

	@ParameterizedTest
	@ValueSource(strings = { "select count(*) from Poster", "select count(*) from Item", "from Basket" })
	void checkedWritesCommit(String query) {
		Poster.onLoad = () -> this.entities.createQuery(query).getResultList();
		changeBothPosters();
	}

	@Test
	void checkedWritesCommitAfterANativeQuery() {
		Poster.onLoad = () -> this.entities.createNativeQuery("select count(*) from Poster").getSingleResult();
		changeBothPosters();
	}

	@Test
	void guardStillFailsAWriteThatWouldUndoAChange() {
		assertConflictIn(() -> {
			List<Poster> posters = List.of(poster(1), poster(2));
			commit("update Poster set copies = 50 where id = 2");
			inLock(() -> posters.forEach((poster) -> poster.copies--));
		}).withMessageContaining("would undo");
	}

	@Test
	void checkLeavesTheFlushModeOfTheSession() {
		inTransaction(() -> {
			Poster poster = poster(1);
			inLock(() -> poster.copies--);
			this.entities.flush();
			assertThat(this.entities.getFlushMode()).isEqualTo(FlushModeType.AUTO);
		});
	}

	@Test
	void guardChecksTheValuesOfAReloadDuringWhichAQueryRan(CapturedOutput output) {
		inView(FACTORY, (view) -> {
			Poster poster = this.transaction.execute((status) -> poster(1));
			commit("update Poster set copies = 7");
			inTransaction(() -> inLock(() -> this.locks.execute(LockSpec.of("poster", 1), (lease) -> {
				commit("update Poster set copies = 100");
				return poster.copies--;
			})));
		});
		assertThat(output).containsOnlyOnce(WARNING).contains("has set it back");
	}

	private void changeBothPosters() {
		inTransaction(() -> {
			List<Poster> posters = List.of(poster(1), poster(2));
			Hibernate.initialize(posters.get(0).walls);
			inLock(() -> {
				posters.forEach((poster) -> poster.copies--);
				posters.get(0).walls.clear();
			});
		});
		assertThat(column("select copies from Poster")).containsExactly("99", "99");
		assertThat(column("select walls from Poster_walls")).isEmpty();
	}

	private Poster poster(long id) {
		return this.entities.find(Poster.class, id);
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.distributedlock.transaction.PlainTransactions;
import io.distributedlock.transaction.hibernate.Courses.Course;
import io.distributedlock.transaction.hibernate.Courses.Note;
import io.distributedlock.transaction.hibernate.Courses.Room;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for an entity that passes between a caller and locked code with changes that are
 * not flushed yet.
 */
class SeveralLockedCallsTests extends AbstractJpaTests {

	private static final String ADD_SEAT = "insert into Seat (id, course_id) values (2, 1)";

	private static final String ADD_DESK = "insert into Desk (id, room_id) values (2, 1); "
			+ "update Room set version = 1, visits = 10";

	@BeforeEach
	void fillCourses() {
		commit("""
				delete from Course_Note; delete from Note; delete from Seat; delete from Course_days; delete from Course;
				delete from Desk; delete from Room;
				insert into Course (id, requests) values (1, 0);
				insert into Seat (id, course_id) values (1, 1);
				insert into Room (id, version, visits) values (1, 0, 0);
				insert into Desk (id, room_id) values (1, 1)""");
	}

	@ParameterizedTest
	@ValueSource(strings = { "any", "another" })
	void nextCallGetsCurrentCollectionsThoughTheFirstHasChangedAnAttribute(String key) {
		for (Supplier<Course> read : List.<Supplier<Course>>of(this::course,
				() -> this.entities.createQuery("from Course", Course.class).getSingleResult())) {
			fillCourses();
			after(ADD_SEAT, () -> {
				inLock(() -> course().requests++);
				assertThat(course().seats).as("what the commit will see").hasSize(2);
				assertThat(locked(key, () -> read.get().seats.size())).isEqualTo(2);
				inLock(() -> course().requests += course().seats.size());
			});
			assertThat(column("select requests from Course")).containsExactly("3");
		}
	}

	@Test
	void nextCallGetsCurrentCollectionsThoughTheCallerHasChangedAnAttribute() {
		after(ADD_SEAT, () -> {
			inLock(this::course);
			course().requests = 5;
			inLock(() -> assertThat(course().seats).hasSize(2));
		});
		assertThat(column("select requests from Course")).containsExactly("5");
	}

	@Test
	void nextLockGetsCurrentCollectionsThoughAChangeIsNotFlushed() {
		after(ADD_SEAT, () -> {
			inLock(() -> course().requests++);
			commit("insert into Seat (id, course_id) values (3, 1)");
			assertThat(locked("another", () -> course().seats.size())).isEqualTo(3);
		});
	}

	@Test
	void nextLockGetsTheCurrentOrderOfASortedCollection() {
		after(ADD_SEAT + "; update Seat set place = id", () -> {
			inLock(() -> course().requests++);
			commit("update Seat set place = -id");
			assertThat(locked("another", () -> course().seats)).extracting((seat) -> seat.id).containsExactly(2L, 1L);
		});
	}

	@Test
	void entityStaysCurrentHoweverTheLockedCodeHasChangedIt() {
		for (Consumer<Course> code : List.<Consumer<Course>>of((early) -> {
			course().requests++;
			this.entities.flush();
		}, (early) -> {
			early.requests++;
			this.entities.flush();
			course();
		}, (early) -> {
			course();
			locked("inner", () -> early.requests++);
		}, (early) -> course().notes.add(new Note()))) {
			fillCourses();
			after(ADD_SEAT, () -> {
				Course course = course();
				inLock(() -> code.accept(course));
				assertThat(course.seats).hasSize(2);
			});
		}
	}

	@Test
	void versionedEntityStaysCurrentIfTheLockedCodeHasRemovedAChild() {
		after(ADD_DESK, () -> {
			inLock(() -> room().desks.removeIf((desk) -> desk.id == 1));
			assertThat(room().visits).isEqualTo(10);
		});
	}

	@Test
	void nextCallGetsTheCurrentVersionThoughTheCallerHasRemovedAChild() {
		inRequestAfter(ADD_DESK, () -> {
			inLock(this::room);
			room().desks.clear();
			inLock(() -> room().visits++);
		});
		assertThat(column("select visits from Room")).containsExactly("11");
	}

	@Test
	void reloadOfCollectionsDoesNotHideTheChangeOfARowFromTheGuard() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> after(ADD_SEAT, () -> {
			inLock(() -> course().requests++);
			commit("update Course set requests = 50");
			locked("another", () -> course().requests++);
		}));
		assertThat(column("select requests from Course")).containsExactly("50");
	}

	@Test
	void nextCallGetsCurrentCollectionsOfAVersionedEntity() {
		inRequestAfter(ADD_DESK, () -> {
			inLock(() -> room().visits++);
			inLock(() -> room().visits += room().desks.size());
		});
		assertThat(column("select visits || '/' || version from Room")).containsExactly("13/2");
	}

	@Test
	void nextCallGetsTheCurrentVersionThoughTheFirstHasRemovedAChild() {
		inRequestAfter(ADD_DESK, () -> {
			inLock(() -> room().desks.removeIf((desk) -> desk.id == 1));
			inLock(() -> room().visits += room().desks.size());
		});
		assertThat(column("select visits from Room")).containsExactly("11");
		assertThat(column("select id from Desk")).containsExactly("2");
	}

	@Test
	void nextCallDoesNotHideAChangeThatTheCallerHasMadeToAStaleVersion() {
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(() -> after(ADD_DESK, () -> {
			inLock(this::room);
			room().notes.add(new Note());
			inLock(this::room);
		}));
		assertThat(column("select id from Note")).isEmpty();
	}

	@Test
	void warnsOfACollectionThatStaysStaleBecauseTheCallerHasChangedIt(CapturedOutput output) {
		this.locks.setTransactionHooks(PlainTransactions.refusingStaleReads());
		after(ADD_SEAT, () -> {
			inLock(() -> course().seats.clear());
			locked("another", this::course);
		});
		assertThat(output).doesNotContain(WARNING);
		fillCourses();
		after(ADD_SEAT, () -> {
			course().seats.clear();
			inLock(this::course);
		});
		assertThat(output).containsOnlyOnce(WARNING).contains("$Course has unsaved changes");
	}

	@Test
	void childrenWithoutAnIdCanBeAddedAnywhere() {
		for (Consumer<Course> add : List.<Consumer<Course>>of((course) -> course.notes.add(new Note()),
				(course) -> course.shared.add(new Note()))) {
			fillCourses();
			Runnable step = () -> add.accept(course());
			after(ADD_SEAT, () -> {
				step.run();
				inLock(step);
				inLock(step);
				step.run();
			});
			inView(FACTORY, (view) -> {
				Course course = course();
				inLock(() -> inTransaction(step));
				inLock(() -> inTransaction(() -> add.accept(course)));
			});
			assertThat(column("select id from Note")).hasSize(6);
		}
	}

	@Test
	void idThatAChildGetsLaterIsNoChangeOfTheCaller() {
		inRequestAfter(ADD_DESK, () -> {
			inLock(() -> room().notes.addAll(List.of(new Note(), new Note())));
			inTransaction(() -> this.entities.persist(room()));
		});
		assertThat(column("select id from Note")).hasSize(2);
	}

	private void after(String write, Runnable caller) {
		inTransaction(() -> {
			loadAndMiss(write);
			caller.run();
		});
	}

	/**
	 * Run a caller without a transaction, which lets locked code write a newer version.
	 */
	private void inRequestAfter(String write, Runnable caller) {
		inView(FACTORY, (view) -> {
			loadAndMiss(write);
			caller.run();
			inTransaction(view::flush);
		});
	}

	private void loadAndMiss(String write) {
		assertThat(course().seats).hasSize(1);
		assertThat(course().days).isEmpty();
		assertThat(room().desks).hasSize(1);
		commit(write);
	}

	private Course course() {
		return this.entities.find(Course.class, 1L);
	}

	private Room room() {
		return this.entities.find(Room.class, 1L);
	}

}

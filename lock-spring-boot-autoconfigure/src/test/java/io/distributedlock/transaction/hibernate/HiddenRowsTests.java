package io.distributedlock.transaction.hibernate;

import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Clubs.Club;
import io.distributedlock.transaction.hibernate.Clubs.Complaint;
import io.distributedlock.transaction.hibernate.Clubs.Locker;
import io.distributedlock.transaction.hibernate.Clubs.Member;
import io.distributedlock.transaction.hibernate.Clubs.Permit;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the lost-update guard and the rows that a restriction or a filter hides.
 */
@Tag("internals")
class HiddenRowsTests extends AbstractJpaTests {

	private static final String DELETE = "update Member set deleted = true where id = 1";

	@BeforeEach
	void fillClubs() {
		commit("""
				delete from Club_Member; delete from Club_rules;
				merge into Club (id) values (1);
				merge into Member (id, dues, deleted, successor_id, months, sponsor_id)
					values (1, 10, false, null, 12, 1), (2, 0, false, null, 12, null), (3, 10, false, null, 12, null);
				merge into Box (tier, seat) values (1, 1); update Member set box_tier = 1, box_seat = 1;
				insert into Club_Member (Club_id, members_id) values (1, 1), (1, 2);
				insert into Club_rules (Club_id, rules) values (1, 'new'), (1, 'old');
				merge into Permit (id, version, uses, deleted) values (1, 0, 0, false);
				merge into Locker (id, uses, rent, deleted) values (1, 0, 0, false)""");
	}

	@ParameterizedTest
	@ValueSource(strings = { "deleted = true", "successor_id = 2" })
	void deletedRowDoesNotReturn(String mark) {
		assertConflictIn(
				() -> change(member(), "update Member set %s where id = 1".formatted(mark), (member) -> member.dues++))
			.withMessageContaining("would undo");
		assertThat(column("select dues from Member where id = 1 and " + mark)).containsExactly("10");
	}

	@Test
	void deletedRowDoesNotReturnAfterAFindHasMissedIt() {
		assertConflictIn(() -> change(member(), DELETE, (member) -> {
			assertThat(member()).isNull();
			member.dues++;
		}));
	}

	@Test
	void deletedRowDoesNotReturnThoughItsVersionIsTheSame() {
		assertConflictIn(() -> change(this.entities.find(Permit.class, 1L), "update Permit set deleted = true",
				(permit) -> permit.uses++));
	}

	/**
	 * In MariaDB, only a locking read sees past the snapshot of a transaction. H2 has no
	 * such mode, so plain reads are sent to the row as it was.
	 */
	@Test
	void deletedRowDoesNotReturnFromAnOldSnapshot() {
		beforeEachStatement((sql) -> (sql.startsWith("select") && !sql.contains("for update")) ? sql.replace(" Member ",
				" (select id, dues, false deleted, successor_id, months, sponsor_id, box_tier, box_seat from Member) ")
				: sql);
		assertConflictIn(() -> change(member(), DELETE, (member) -> member.dues++));
	}

	@Test
	void deletedRowCanBeMarkedAgainOrRemoved() {
		inTransaction(() -> change(member(), DELETE, (member) -> member.deleted = true));
		inTransaction(() -> change(this.entities.find(Permit.class, 1L), "update Permit set deleted = true",
				this.entities::remove));
		assertThat(column("select deleted from Member where id = 1")).containsExactly("TRUE");
		assertThat(column("select id from Permit")).isEmpty();
	}

	@Test
	void rowThatTheCallerHasHiddenCanBeChanged() {
		inView(FACTORY, (view) -> {
			Member member = member();
			inTransaction(() -> {
				member.deleted = true;
				member.successor = view.getReference(Member.class, 2L);
			});
			inTransaction(() -> inLock(() -> member.dues++));
		});
		assertThat(column("select dues from Member where id = 1")).containsExactly("11");
	}

	@Test
	void hiddenRowWithAReferenceToAnyTypeCanBeRestored() {
		commit("merge into Complaint (id, deleted) values (1, true)");
		inTransaction(() -> {
			Complaint complaint = (Complaint) this.entities
				.createNativeQuery("select * from Complaint", Complaint.class)
				.getSingleResult();
			inLock(() -> complaint.deleted = false);
		});
		assertThat(column("select deleted from Complaint")).containsExactly("FALSE");
	}

	@Test
	void filterDoesNotRemoveElementsFromANamedEntityThatIsFoundAgain() {
		inView(FACTORY, (view) -> {
			inTransaction(() -> Hibernate.initialize(view.find(Club.class, 1L).members));
			view.unwrap(Session.class).enableFilter("active");
			this.locks.execute(LockSpec.of("club", 1), (lease) -> {
				inTransaction(() -> view.find(Club.class, 1L).members.clear());
				return "done";
			});
		});
		assertThat(column("select members_id from Club_Member")).isEmpty();
	}

	@Test
	void dynamicUpdateOfADeletedRowFailsOnlyIfItOverwritesAChange() {
		inTransaction(() -> change(this.entities.find(Locker.class, 1L), "update Locker set deleted = true",
				(locker) -> locker.uses++));
		assertThat(column("select uses || deleted from Locker")).containsExactly("1TRUE");
		commit("update Locker set deleted = false");
		assertConflictIn(() -> change(this.entities.find(Locker.class, 1L),
				"update Locker set deleted = true, uses = 7", (locker) -> locker.uses++));
	}

	@Test
	void reloadUnderAFilterDoesNotLetALaterWriteUnlinkHiddenElements() {
		assertConflictIn(() -> {
			Hibernate.initialize(this.entities.find(Club.class, 1L).members);
			Session session = this.entities.unwrap(Session.class);
			inLock(() -> {
				session.enableFilter("active");
				Club club = this.entities.find(Club.class, 1L);
				session.disableFilter("active");
				club.members.removeIf((member) -> member.id == 1);
			});
		}).withMessageContainingAll("'members'", "A filter was enabled", "Load the entity only inside the lock");
		assertThat(column("select members_id from Club_Member")).containsExactlyInAnyOrder("1", "2");
	}

	@Test
	void lastVisibleElementsOfFilteredCollectionsCanBeRemoved() {
		inTransaction(
				() -> change(filteredClub(), "insert into Club_Member (Club_id, members_id) values (1, 3)", (club) -> {
					club.members.removeIf((member) -> member.id == 1);
					club.rules.clear();
				}));
		assertThat(column("select members_id from Club_Member order by 1")).containsExactly("2", "3");
		assertThat(column("select rules from Club_rules")).containsExactly("old");
	}

	@Test
	void filteredCollectionsCanBeReplaced() {
		inTransaction(() -> change(filteredClub(), "select 1", (club) -> {
			club.members = new HashSet<>();
			club.rules = new HashSet<>(Set.of("only"));
		}));
		assertThat(column("select members_id from Club_Member")).isEmpty();
		assertThat(column("select rules from Club_rules")).containsExactly("only");
	}

	@Test
	void replacedFilteredCollectionFailsIfAnotherWriterHasAddedAVisibleLink() {
		assertConflictIn(() -> change(filteredClub(), "insert into Club_Member (Club_id, members_id) values (1, 3)",
				(club) -> club.members = new HashSet<>()));
	}

	private <T> void change(T entity, String writeOfLastHolder, Consumer<T> change) {
		commit(writeOfLastHolder);
		inLock(() -> change.accept(entity));
	}

	private Member member() {
		return this.entities.find(Member.class, 1L);
	}

	private Club filteredClub() {
		this.entities.unwrap(Session.class).enableFilter("active");
		Club club = this.entities.find(Club.class, 1L);
		Hibernate.initialize(club.members);
		Hibernate.initialize(club.rules);
		return club;
	}

}

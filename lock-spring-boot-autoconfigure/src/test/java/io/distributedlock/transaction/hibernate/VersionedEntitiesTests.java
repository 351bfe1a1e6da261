package io.distributedlock.transaction.hibernate;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Baskets.Account;
import io.distributedlock.transaction.hibernate.Baskets.Ticket;
import jakarta.persistence.LockModeType;
import jakarta.persistence.OptimisticLockException;
import org.assertj.core.api.ThrowableAssertAlternative;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that a lock advances a version only for code that has read the entity again, and
 * that a caller's transaction cannot write such a version.
 */
@Tag("internals")
class VersionedEntitiesTests extends AbstractJpaTests {

	@Test
	void lockedCodeThatReadsAgainCanWrite() {
		inRequestAfterOtherWriter((account) -> {
			inLock(() -> find().balance--);
			inLock(() -> find().balance--);
			inTransaction(this.entities::flush);
			locked("next", () -> query().balance--);
		});
		assertThat(column("select balance || '/' || version from Account")).containsExactly("47/3");
	}

	@Test
	void callersTransactionCannotWriteAVersionThatItHasNotChecked() {
		for (Runnable write : List.<Runnable>of(() -> find().balance--, () -> query().balance--,
				() -> find().limits.put("day", 5),
				() -> this.entities.lock(find(), LockModeType.OPTIMISTIC_FORCE_INCREMENT))) {
			assertConflict((account) -> inLock(write)).withMessageContainingAll("Baskets$Account", "'test::any'",
					"before the transaction begins", "EntityManager.refresh", "Do not retry");
			assertThat(column("select balance from Account")).containsExactly("50");
		}
	}

	@Test
	void callersTransactionCannotRemoveAVersionThatItHasNotChecked() {
		assertThatExceptionOfType(OptimisticLockException.class)
			.isThrownBy(() -> afterOtherWriter((account) -> inLock(() -> this.entities.remove(find()))));
		assertThat(column("select balance from Account")).containsExactly("50");
	}

	@Test
	void lockedCodeCanWriteInTheCallersTransactionAfterARefresh() {
		for (UnaryOperator<Account> source : List.<UnaryOperator<Account>>of((early) -> early, (early) -> find())) {
			afterOtherWriter((early) -> inLock(() -> {
				Account account = source.apply(early);
				this.entities.refresh(account);
				account.balance--;
			}));
			assertThat(column("select balance from Account")).containsExactly("49");
		}
	}

	@Test
	void lockBeforeTheTransactionCanWriteAfterAnEarlierTransactionHasSeenTheNewVersion() {
		inView(FACTORY, (view) -> {
			afterOtherWriter((account) -> locked("any", this::find));
			inLock(() -> inTransaction(() -> find().balance--));
		});
		assertThat(column("select balance from Account")).containsExactly("49");
	}

	@Test
	void innerLockCanWriteOnlyAfterTheLockBeforeTheTransactionHasReadAgain() {
		Runnable inner = () -> locked("inner", () -> find().balance--);
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> inRequestAfterOtherWriter((account) -> inLock(() -> inTransaction(inner))))
			.withMessageContaining("Take all locks before the transaction");
		assertThat(column("select balance from Account")).containsExactly("50");
		inRequestAfterOtherWriter((account) -> inLock(() -> inTransaction(() -> {
			find();
			inner.run();
		})));
		assertThat(column("select balance from Account")).containsExactly("49");
		inRequestAfterOtherWriter((account) -> inLock(() -> locked("inner", () -> {
			inTransaction(() -> find().balance -= 2);
			return null;
		})));
		assertThat(column("select balance from Account")).containsExactly("48");
	}

	@Test
	void ownBulkUpdateOfTheVersionNeedsARefresh() {
		Consumer<Runnable> afterBulkUpdate = (write) -> inTransaction(() -> {
			find();
			this.entities.createQuery("update Account set balance = 50, version = version + 1").executeUpdate();
			inLock(write);
		});
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> afterBulkUpdate.accept(() -> find().balance--))
			.withMessageContaining("this request's own SQL");
		assertThat(column("select balance from Account")).containsExactly("100");
		afterBulkUpdate.accept(() -> {
			this.entities.refresh(find());
			find().balance--;
		});
		assertThat(column("select balance from Account")).containsExactly("49");
	}

	@Test
	void optimisticLockingWithoutAColumnCountsAsAVersion() {
		Runnable find = () -> assertThat(this.entities.find(Ticket.class, 1L).approved).isTrue();
		for (Runnable lock : List.<Runnable>of(() -> this.locks.acquire(LockSpec.of("ticket", 1)).release(),
				() -> inLock(find))) {
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> afterApproval((ticket) -> {
					lock.run();
					ticket.approved = true;
				}));
		}
		assertThatExceptionOfType(OptimisticLockingFailureException.class).isThrownBy(
				() -> afterApproval((ticket) -> inLock(() -> this.entities.find(Ticket.class, 1L).approved = false)))
			.withMessageContaining("has got a new version");
	}

	private void afterApproval(Consumer<Ticket> caller) {
		commit("merge into Ticket (id, approved) values (1, false)");
		inTransaction(() -> {
			Ticket ticket = this.entities.find(Ticket.class, 1L);
			commit("update Ticket set approved = true");
			caller.accept(ticket);
		});
	}

	@Test
	void lockedCodeThatDoesNotReadAgainFailsWithTheRemedy() {
		assertConflict((account) -> this.locks.execute(LockSpec.of("account", 900), (lease) -> account.balance--))
			.withMessageContainingAll("Baskets$Account with id '900'", "'account::900'",
					"Read it again inside the lock");
	}

	@Test
	void callerFailsEvenIfItAssignsWhatTheOtherWriterHas() {
		for (Runnable lock : List.<Runnable>of(() -> this.locks.acquire(LockSpec.of("account", 900)).release(),
				() -> inLock(() -> assertThat(find().balance).isEqualTo(50)),
				() -> inLock(() -> assertThat(query().balance).isEqualTo(50)))) {
			assertConflict((account) -> {
				lock.run();
				account.balance = 50;
			});
		}
	}

	@Test
	void callerFailsIfItAddsWhatTheOtherWriterHasAdded() {
		assertConflict((account) -> {
			commit("insert into Account_limits (Account_id, limits_key, limits) values (900, 'day', 5)");
			inLock(() -> assertThat(find().limits).containsKey("day"));
			account.limits.put("day", 5);
		});
	}

	@Test
	void callerThatChangesNothingCommits() {
		afterOtherWriter((account) -> {
			inLock(this::find);
			assertThat(queriesOf(this.entities::flush)).isZero();
		});
		assertThat(column("select balance || '/' || version from Account")).containsExactly("50/1");
	}

	@Test
	void callerFailsAfterLockedCodeHasChangedTheEntity() {
		for (Consumer<Account> change : List.<Consumer<Account>>of((account) -> account.balance--,
				(account) -> account.limits.put("day", 5), this.entities::remove, (account) -> {
					this.entities.flush();
					account.balance--;
				}, (account) -> {
					account.balance--;
					locked("next", () -> find().balance--);
				})) {
			assertThatExceptionOfType(RuntimeException.class).isThrownBy(() -> inRequestAfterOtherWriter((account) -> {
				inLock(() -> find().balance--);
				inTransaction(() -> change.accept(account));
			})).withMessageContainingAll("Baskets$Account", "was changed after lock 'test::");
			assertThat(column("select balance from Account")).containsExactly("50");
		}
	}

	@Test
	void returnedEntityStaysCurrentButCannotBeChanged() {
		assertConflict((account) -> {
			locked("any", () -> Optional.of(find()));
			assertThat(account.balance).isEqualTo(50);
			account.balance--;
		});
	}

	@Test
	void queryOfSeveralEntitiesAdvancesEachVersion() {
		commit("insert into Account (id, version, balance) values (901, 0, 100)");
		inView(FACTORY, (view) -> {
			this.entities.createQuery("from Account", Account.class).getResultList();
			commit("update Account set balance = 50, version = 1");
			inLock(() -> inTransaction(() -> this.entities.createQuery("from Account", Account.class)
				.getResultList()
				.forEach((each) -> each.balance--)));
		});
		assertThat(column("select balance from Account")).containsExactly("49", "49");
	}

	@Test
	void callerCanWriteAfterItsOwnRefresh() {
		afterOtherWriter((account) -> {
			locked("any", this::find);
			this.entities.refresh(account);
			account.balance--;
		});
		assertThat(column("select balance from Account")).containsExactly("49");
	}

	@Test
	void callerCanWriteIfNoOtherWriterHas() {
		inTransaction(() -> {
			Account account = find();
			inLock(() -> find().balance--);
			account.balance--;
		});
		assertThat(column("select balance from Account")).containsExactly("98");
	}

	@Test
	void outerCodeIsTheCallerOfAnInnerLock() {
		assertConflict((account) -> inLock(() -> {
			locked("inner", () -> find().balance);
			account.balance--;
		}));
		inRequestAfterOtherWriter((account) -> inLock(() -> {
			locked("inner", () -> find().balance--);
			find().balance--;
		}));
		assertThat(column("select balance from Account")).containsExactly("48");
	}

	@Test
	void callThatEntersItsLockAgainIsPartOfTheOuterCode() {
		inRequestAfterOtherWriter((account) -> inLock(() -> {
			inLock(this::find);
			account.balance--;
		}));
		assertThat(column("select balance from Account")).containsExactly("49");
	}

	@Test
	void callerGetsItsOldValuesBackAndLaterLockedCodeTheNewOnes() {
		afterOtherWriter((account) -> {
			for (int i = 0; i < 2; i++) {
				inLock(() -> assertThat(find().balance).isEqualTo(50));
				assertThat(List.of(account.balance, account.version)).containsExactly(100, 0);
			}
		});
	}

	@Test
	void callerCannotWriteAnEntityThatStaysCurrentBecauseItsRowIsLocked() {
		assertConflict((account) -> {
			inLock(() -> this.entities.find(Account.class, 900L, LockModeType.PESSIMISTIC_WRITE));
			assertThat(account.balance).isEqualTo(50);
			account.balance--;
		});
	}

	@Test
	void requestFailsInALaterTransaction() {
		inView(FACTORY, (view) -> {
			Account account = find();
			commit("update Account set balance = 50, version = 1");
			inLock(() -> inTransaction(() -> find().balance--));
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> inTransaction(() -> account.balance = 7));
		});
		assertThat(column("select balance from Account")).containsExactly("49");
	}

	private Account find() {
		return this.entities.find(Account.class, 900L);
	}

	private Account query() {
		return this.entities.createQuery("from Account", Account.class).getSingleResult();
	}

	private void afterOtherWriter(Consumer<Account> caller) {
		commit("update Account set balance = 100");
		inTransaction(() -> {
			Account account = find();
			commit("update Account set balance = 50, version = version + 1");
			caller.accept(account);
		});
	}

	private void inRequestAfterOtherWriter(Consumer<Account> caller) {
		commit("update Account set balance = 100");
		inView(FACTORY, (view) -> {
			Account account = find();
			commit("update Account set balance = 50, version = version + 1");
			caller.accept(account);
			inTransaction(view::flush);
		});
	}

	private ThrowableAssertAlternative<OptimisticLockingFailureException> assertConflict(Consumer<Account> caller) {
		return assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> afterOtherWriter(caller));
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.function.Consumer;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.PlainTransactions;
import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Receipt;
import io.distributedlock.transaction.hibernate.Loans.Purse;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.dao.OptimisticLockingFailureException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests locked code that commits a mark, such as a status, before it writes a named
 * entity. The request has read the same mark from the previous holder, so the row gets
 * back a value that the reload has replaced.
 */
@Tag("internals")
class ReturningValuesTests extends AbstractJpaTests {

	private static final String MARK = "update Purse set pieces = 1";

	private static final String UNMARK = "update Purse set pieces = 0";

	@BeforeEach
	void fillPurse() {
		this.locks.setTransactionHooks(PlainTransactions.refusingStaleReads());
		commit("""
				merge into Mint (id, uses) values (1, 0);
				merge into Purse (id, uses, pieces, mint_id) values (1, 0, 0, null);
				insert into Receipt (id) values (1)""");
	}

	@Test
	void plainValueBesideANullReferenceIsWrittenWithOneWarning(CapturedOutput output) {
		for (int i = 0; i < 2; i++) {
			overlap(Purse.class, MARK, UNMARK, (purse) -> {
				commit(MARK);
				purse.uses++;
			});
		}
		assertThat(column("select uses || ' ' || pieces from Purse")).containsExactly("2 0");
		assertThat(output).containsOnlyOnce(WARNING)
			.contains("Purse::1", "Loans$Purse", "has set it back", "tenant", "inside the lock and the transaction");
	}

	@Test
	void referenceThatReturnsFailsWithBothCauses() {
		String mark = "update Receipt set basket_id = 1";
		commit("insert into Basket (id, total) values (2, 0)");
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> overlap(Receipt.class, mark, "update Receipt set basket_id = null", (receipt) -> {
				commit(mark);
				receipt.basket = this.entities.find(Basket.class, 2L);
			}))
			.withMessageContainingAll("Receipt::1", "has set it back", "tenant", "inside the lock and the transaction");
		assertThat(column("select basket_id from Receipt")).containsExactly("1");
	}

	@Test
	void referenceInAnEmbeddableThatReturnsFails() {
		String mark = "update Purse set mint_id = 1";
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> overlap(Purse.class, mark, "update Purse set mint_id = null", (purse) -> {
				commit(mark);
				purse.uses++;
			}));
		assertThat(column("select mint_id from Purse")).containsExactly("1");
	}

	@ParameterizedTest
	@ValueSource(strings = { MARK, "update Purse set mint_id = 1" })
	void findBeforeTheMarkAvoidsWarningAndFailure(String mark, CapturedOutput output) {
		overlap(Purse.class, mark, UNMARK + ", mint_id = null", (early) -> {
			Purse purse = this.entities.find(Purse.class, 1L);
			commit(mark);
			purse.uses++;
		});
		assertThat(column("select uses from Purse where pieces = 0 and mint_id is null")).containsExactly("1");
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void newValueCausesNoWarning(CapturedOutput output) {
		overlap(Purse.class, MARK, UNMARK, (purse) -> {
			commit("update Purse set pieces = 2");
			purse.uses++;
		});
		assertThat(column("select uses || ' ' || pieces from Purse")).containsExactly("1 0");
		assertThat(output).doesNotContain(WARNING);
	}

	/**
	 * Read an entity between two writes of the previous holder, and then run a
	 * transaction inside its lock.
	 */
	private <T> void overlap(Class<T> type, String mark, String unmark, Consumer<T> code) {
		inView(FACTORY, (view) -> {
			commit(mark);
			T early = view.find(type, 1L);
			commit(unmark);
			this.locks.execute(LockSpec.of(type.getSimpleName(), 1), (lease) -> {
				inTransaction(() -> code.accept(early));
				return "done";
			});
		});
	}

}

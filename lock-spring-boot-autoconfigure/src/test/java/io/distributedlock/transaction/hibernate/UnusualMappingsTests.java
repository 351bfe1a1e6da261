package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Loans.Counted;
import io.distributedlock.transaction.hibernate.Loans.Numbered;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the reload and the guard with the mappings of {@link Loans}.
 */
@Tag("internals")
class UnusualMappingsTests extends AbstractJpaTests {

	@BeforeEach
	void fillLoans() {
		commit("""
				merge into Mint (id, uses) values (1, 0);
				merge into Lender (id, uses, code, mint_id) values (1, 0, 'a', 1), (2, 0, 'b', null);
				merge into Lender_branches (Lender_id, branches) key (Lender_id) values (1, 'north');
				merge into Borrower (id, uses) values (1, 0), (2, 0);
				merge into BorrowerNote (id, remark) values (2, 'late');
				merge into Loan (id, uses) values (1, 0);
				merge into Repayment (id, uses) values (1, 0), (2, 0);
				merge into Remittance (id, lender_code) values (2, 'a');
				merge into Pledge (volume, page, uses) values ('a', 1, 0), ('a', 2, 0);
				merge into Mortgage (volume, page, acres) values ('a', 2, 0);
				merge into Purse (id, uses, pieces, mint_id) values (1, 0, 0, 1);
				merge into Coin (id, uses, mint_id) values (1, 0, 1);
				merge into Cheque (id, uses, coin_id) values (1, 0, 1);
				merge into Coinage (mint_id, batch, uses) values (1, 2, 0);
				merge into Deed (id, uses, loan_id) values (1, 0, 1), (2, 0, 1);
				merge into Seal (id, uses, deed_id) values (1, 0, 1);
				merge into Charge (id, uses, corrected_id, mint_id) values (1, 0, null, null), (2, 0, 1, 1);
				merge into Tenancy (id, uses, loan_id, head_id) values (1, 0, 1, null), (2, 0, 1, 1)""");
	}

	/**
	 * Return texts that select one row, in both SQL and JPQL.
	 */
	static List<String> rows() {
		return List.of("Borrower where id = 1", "Borrower where id = 2", "Loan where id = 1", "Repayment where id = 1",
				"Repayment where id = 2", "Pledge where page = 1", "Pledge where page = 2", "Lender where id = 1",
				"Lender where id = 2", "Purse where id = 1", "Coin where id = 1", "Cheque where id = 1",
				"Coinage where batch = 2", "Deed where id = 1", "Deed where id = 2", "Charge where id = 1",
				"Charge where id = 2", "Tenancy where id = 1");
	}

	@ParameterizedTest
	@MethodSource("rows")
	void guardLocksTheRowAndLetsItsWritePass(String row) {
		List<Boolean> locked = new ArrayList<>();
		beforeEachStatement((sql) -> {
			if (sql.startsWith("update")) {
				locked.add(GuardedRowsTests.hasLockedRow(row));
			}
			return sql;
		});
		inTransaction(() -> {
			Counted early = query(row);
			inLock(() -> early.uses++);
		});
		assertThat(locked).containsOnly(true);
		assertThat(column("select uses from " + row)).containsExactly("1");
	}

	@ParameterizedTest
	@MethodSource("rows")
	void guardFailsAWriteThatWouldUndoAChange(String row) {
		assertConflictIn(() -> {
			Counted early = query(row);
			useAsAnotherHolder(row);
			inLock(() -> early.uses++);
		}).withMessageContaining("would undo");
	}

	@ParameterizedTest
	@MethodSource("rows")
	void queryGetsTheChangeOfAnotherHolder(String row) {
		inView(FACTORY, (view) -> {
			Counted early = query(row);
			useAsAnotherHolder(row);
			Object key = (early instanceof Numbered numbered) ? numbered.id : "any";
			this.locks.execute(LockSpec.of(early.getClass().getSimpleName(), key),
					(lease) -> this.transaction.execute((status) -> query(row).uses++));
		});
		assertThat(column("select uses from " + row)).containsExactly("6");
	}

	/**
	 * MariaDB and MySQL would lock the rows of each joined table.
	 */
	@ParameterizedTest
	@ValueSource(strings = { "Deed", "Tenancy" })
	void guardJoinsNoTableBecauseOfAnInverseReferenceToAPrivateConstructor(String table) {
		List<String> statements = new ArrayList<>();
		inTransaction(() -> {
			Counted early = query(table + " where id = 1");
			beforeEachStatement((sql) -> {
				statements.add(sql);
				return sql;
			});
			inLock(() -> early.uses++);
		});
		assertThat(statements).filteredOn((sql) -> sql.endsWith(" for update"))
			.isNotEmpty()
			.allMatch((sql) -> sql.contains(" from " + table + " ") && !sql.contains(" join ")
					&& !sql.startsWith("select 1 "));
	}

	private static void useAsAnotherHolder(String row) {
		commit("update " + row.replace(" where ", " set uses = 5 where "));
	}

	private Counted query(String row) {
		return (Counted) this.entities.createQuery("from " + row).getSingleResult();
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.HashSet;
import java.util.Set;

import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.OneToOne;
import jakarta.persistence.SecondaryTable;
import org.hibernate.annotations.DiscriminatorFormula;
import org.hibernate.annotations.NotFound;
import org.hibernate.annotations.NotFoundAction;

/**
 * Entities that span several tables, or refer to a class that can have no proxy.
 */
final class Loans {

	@MappedSuperclass
	abstract static class Counted {

		int uses;

	}

	@MappedSuperclass
	abstract static class Numbered extends Counted {

		@Id
		long id;

	}

	@Entity(name = "Borrower")
	@SecondaryTable(name = "BorrowerNote")
	static class Borrower extends Numbered {

		@Column(table = "BorrowerNote")
		String remark;

	}

	@Entity(name = "Loan")
	static class Loan extends Numbered {

		@ManyToOne
		@JoinTable(name = "LoanBorrower")
		Borrower borrower;

	}

	@Entity(name = "Repayment")
	@Inheritance(strategy = InheritanceType.JOINED)
	static class Repayment extends Numbered {

	}

	@Entity(name = "Remittance")
	static class Remittance extends Repayment {

		@ManyToOne
		@JoinColumn(referencedColumnName = "code")
		Lender lender;

	}

	@Entity(name = "Pledge")
	@Inheritance(strategy = InheritanceType.JOINED)
	@IdClass(PledgeId.class)
	static class Pledge extends Counted {

		@Id
		String volume;

		@Id
		int page;

	}

	record PledgeId(String volume, int page) {
	}

	@Entity(name = "Mortgage")
	static class Mortgage extends Pledge {

		int acres;

	}

	@Entity(name = "Mint")
	static class Mint extends Numbered {

		private Mint() {
		}

		Mint(long id) {
			this.id = id;
		}

	}

	@Entity(name = "Lender")
	static class Lender extends Numbered {

		@Column(unique = true)
		String code;

		@ManyToOne
		Mint mint;

		@ElementCollection(fetch = FetchType.EAGER)
		Set<String> branches = new HashSet<>();

	}

	@Entity(name = "Purse")
	static class Purse extends Numbered {

		@Embedded
		Coins coins;

	}

	@Embeddable
	record Coins(int pieces, @ManyToOne Mint mint) {
	}

	@Entity(name = "Coin")
	static class Coin extends Numbered {

		@ManyToOne
		Mint mint;

	}

	/**
	 * Reaches a mint through a reference that Hibernate always loads.
	 */
	@Entity(name = "Cheque")
	static class Cheque extends Numbered {

		@ManyToOne
		@NotFound(action = NotFoundAction.IGNORE)
		Coin coin;

	}

	@Entity(name = "Coinage")
	@IdClass(CoinageId.class)
	@SecondaryTable(name = "CoinageNote")
	static class Coinage extends Counted {

		@Id
		@ManyToOne
		Mint mint;

		@Id
		int batch;

		@Column(table = "CoinageNote")
		String remark;

	}

	record CoinageId(long mint, int batch) {
	}

	@Entity(name = "Deed")
	static class Deed extends Numbered {

		@ManyToOne
		Loan loan;

		@OneToOne(mappedBy = "deed")
		Seal seal;

	}

	@Entity(name = "Seal")
	static class Seal extends Numbered {

		@OneToOne
		Deed deed;

		private Seal() {
		}

		Seal(long id) {
			this.id = id;
		}

	}

	/**
	 * Reaches a mint through an inverse reference to its own subclass. A discriminator
	 * column would get a check constraint, which fails in H2 once a test has broken the
	 * connection that created it.
	 */
	@Entity(name = "Charge")
	@DiscriminatorFormula("case when corrected_id is null then 'Charge' else 'Refund' end")
	static class Charge extends Numbered {

		@OneToOne(mappedBy = "corrected")
		Refund refund;

	}

	@Entity(name = "Refund")
	static class Refund extends Charge {

		@OneToOne
		Charge corrected;

		@ManyToOne
		Mint mint;

		private Refund() {
		}

		Refund(long id) {
			this.id = id;
		}

	}

	/**
	 * Has an inverse reference to its own subclass, which leads to no further class
	 * without a proxy.
	 */
	@Entity(name = "Tenancy")
	@DiscriminatorFormula("case when head_id is null then 'Tenancy' else 'Sublease' end")
	static class Tenancy extends Numbered {

		@ManyToOne
		Loan loan;

		@OneToOne(mappedBy = "head")
		Sublease sublease;

	}

	@Entity(name = "Sublease")
	static class Sublease extends Tenancy {

		@OneToOne
		Tenancy head;

		private Sublease() {
		}

		Sublease(long id) {
			this.id = id;
		}

	}

}

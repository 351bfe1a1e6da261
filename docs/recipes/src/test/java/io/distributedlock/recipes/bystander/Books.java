package io.distributedlock.recipes.bystander;

import java.util.ArrayList;
import java.util.List;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OrderBy;
import jakarta.persistence.Version;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.Subselect;

/**
 * The entities of an application that keeps accounts.
 */
final class Books {

	@Entity(name = "account")
	@Inheritance(strategy = InheritanceType.JOINED)
	static class Account {

		@Id
		long id;

		int balance;

		@ManyToOne
		Customer customer;

	}

	@Entity(name = "savings")
	static class Savings extends Account {

		int rate;

	}

	@Entity(name = "customer")
	static class Customer {

		@Id
		long id;

		@Embedded
		Address address;

		@ElementCollection
		List<Integer> visits = new ArrayList<>();

	}

	@Embeddable
	static class Address {

		int house;

	}

	@Entity(name = "bill")
	static class Bill {

		@Id
		long id;

		@Version
		int version;

		int approvals;

		@OneToMany(mappedBy = "bill", cascade = CascadeType.ALL, orphanRemoval = true)
		@OrderBy("id")
		List<Line> lines = new ArrayList<>();

	}

	@Entity(name = "line")
	static class Line {

		@Id
		long id;

		int price;

		@ManyToOne(fetch = FetchType.LAZY)
		Bill bill;

	}

	/**
	 * A view whose ids change with its rows.
	 */
	@Entity(name = "cheap")
	@Immutable
	@Subselect("select row_number() over (order by l.id) as id, l.id as line_id from line l where l.price < 12")
	static class Cheap {

		@Id
		long id;

		@Column(name = "line_id")
		long line;

	}

	/**
	 * Has no table.
	 */
	@Entity(name = "report")
	static class Report {

		@Id
		long id;

		long total;

	}

}

package io.distributedlock.transaction.hibernate;

import java.math.BigDecimal;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.Basic;
import jakarta.persistence.CascadeType;
import jakarta.persistence.Column;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Transient;
import jakarta.persistence.Version;
import org.hibernate.annotations.BatchSize;
import org.hibernate.annotations.Cache;
import org.hibernate.annotations.CacheConcurrencyStrategy;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Fetch;
import org.hibernate.annotations.FetchMode;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.OptimisticLockType;
import org.hibernate.annotations.OptimisticLocking;
import org.hibernate.annotations.SQLSelect;

import org.springframework.util.Assert;

/**
 * Entities with the mappings that a reload must respect.
 */
final class Baskets {

	@Entity(name = "Basket")
	@DynamicUpdate
	static class Basket {

		@Id
		long id;

		int total;

		@Basic(fetch = FetchType.LAZY)
		String remark;

		@Embedded
		Address address;

		@OneToMany(mappedBy = "basket", cascade = CascadeType.ALL, orphanRemoval = true)
		List<Line> lines = new ArrayList<>();

		@OneToOne(mappedBy = "basket", cascade = CascadeType.ALL, orphanRemoval = true)
		Receipt receipt;

		int total() {
			return this.total;
		}

	}

	@Embeddable
	static class Address {

		String city;

		@ElementCollection
		Set<String> phones = new HashSet<>();

	}

	@Entity(name = "Line")
	static class Line {

		@Id
		long id;

		int amount;

		@ManyToOne(fetch = FetchType.LAZY)
		Basket basket;

	}

	@Entity(name = "Receipt")
	static class Receipt {

		@Id
		long id;

		@OneToOne
		Basket basket;

	}

	@Entity(name = "Shop")
	static class Shop {

		@Id
		long id;

		int sales;

		@Convert(converter = SignConverter.class)
		Sign sign;

		@ManyToMany
		Set<Label> labels = new HashSet<>();

	}

	/**
	 * Has no {@code equals}, so it differs from Hibernate's snapshot.
	 */
	static class Sign {

		String text;

	}

	public static class SignConverter implements AttributeConverter<Sign, String> {

		@Override
		public String convertToDatabaseColumn(Sign sign) {
			return (sign != null) ? sign.text : null;
		}

		@Override
		public Sign convertToEntityAttribute(String text) {
			Sign sign = new Sign();
			sign.text = text;
			return sign;
		}

	}

	@Entity(name = "Stall")
	@DynamicUpdate
	static class Stall {

		@Id
		long id;

		int cents;

		@Convert(converter = SignConverter.class)
		Sign sign;

		@Transient
		int euros;

		@PostLoad
		void convert() {
			this.euros = this.cents / 100;
		}

	}

	@Entity(name = "Label")
	static class Label {

		@Id
		long id;

		String name;

		@Override
		public boolean equals(Object other) {
			return other instanceof Label that && this.name.equals(that.name);
		}

		@Override
		public int hashCode() {
			return this.name.hashCode();
		}

	}

	@Entity(name = "Item")
	static class Item {

		@Id
		long id;

		String sku;

		int stock;

		@PostLoad
		void check() {
			Assert.state(!"broken".equals(this.sku), "The item is broken");
		}

	}

	@Entity(name = "Account")
	static class Account {

		@Id
		@GeneratedValue(strategy = GenerationType.IDENTITY)
		Long id;

		@Version
		int version;

		int balance;

		@ElementCollection(fetch = FetchType.EAGER)
		Map<String, Integer> limits = new HashMap<>();

		@ElementCollection
		@OrderColumn
		String[] codes = {};

		@OneToMany(cascade = CascadeType.ALL)
		@JoinColumn(name = "account", nullable = false)
		@OrderColumn
		List<Booking> bookings = new ArrayList<>();

	}

	@Entity(name = "Ticket")
	@DynamicUpdate
	@OptimisticLocking(type = OptimisticLockType.DIRTY)
	static class Ticket {

		@Id
		long id;

		boolean approved;

	}

	@Entity(name = "Booking")
	static class Booking {

		@Id
		long id;

		int cents;

	}

	@Entity(name = "Place")
	@IdClass(PlaceId.class)
	@Inheritance(strategy = InheritanceType.JOINED)
	@BatchSize(size = 5)
	static class Place {

		@Id
		long aisle;

		@Id
		long slot;

		@ManyToOne
		Place neighbour;

		@ElementCollection
		@Fetch(FetchMode.SUBSELECT)
		List<Size> boxes = new ArrayList<>();

	}

	record PlaceId(long aisle, long slot) {
	}

	@Entity(name = "Shelf")
	static class Shelf extends Place {

		@Embedded
		Size size;

	}

	@Embeddable
	record Size(int height, int width) {
	}

	/**
	 * Has values that its columns round.
	 */
	@Entity(name = "Diary")
	static class Diary {

		@Id
		long id;

		int pages;

		Float weight;

		Instant opened;

		OffsetDateTime due;

		LocalDateTime closed;

		LocalTime alarm;

		Timestamp printed;

		@Column(precision = 10, scale = 2)
		BigDecimal price;

		@Column(columnDefinition = "char(5)")
		String code;

		@ElementCollection
		List<Instant> entries = new ArrayList<>();

		@ElementCollection
		Map<String, Integer> words = new HashMap<>();

		@ElementCollection
		@OrderColumn
		List<String> chapters = new ArrayList<>();

		@Column(updatable = false)
		String author;

	}

	@Entity(name = "Safe")
	static class Safe {

		@Id
		long id;

		int coins;

		@Convert(converter = SaltingConverter.class)
		Sign code;

	}

	/**
	 * Stores the same value differently each time, as encryption does.
	 */
	public static class SaltingConverter extends SignConverter {

		@Override
		public String convertToDatabaseColumn(Sign sign) {
			return UUID.randomUUID() + ":" + sign.text;
		}

		@Override
		public Sign convertToEntityAttribute(String text) {
			return super.convertToEntityAttribute(text.substring(text.indexOf(':') + 1));
		}

	}

	@Entity(name = "Vehicle")
	@Inheritance(strategy = InheritanceType.TABLE_PER_CLASS)
	static class Vehicle {

		@Id
		String plate;

		int miles;

	}

	@Entity(name = "DeliveryVan")
	static class Van extends Vehicle {

	}

	@Entity(name = "Rate")
	@Immutable
	static class Rate {

		@Id
		long id;

		int cents;

	}

	@Entity(name = "Price")
	@Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
	static class Price {

		@Id
		long id;

		int cents;

	}

	@Entity(name = "Legacy")
	@SQLSelect(sql = "select id, cents from Legacy where id = ?")
	static class Legacy {

		@Id
		long id;

		int cents;

	}

	/**
	 * Maps the result of a native query. Its test drops the table.
	 */
	@Entity(name = "Report")
	static class Report {

		@Id
		long id;

		int total;

	}

}

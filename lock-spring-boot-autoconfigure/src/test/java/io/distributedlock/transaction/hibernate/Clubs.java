package io.distributedlock.transaction.hibernate;

import java.util.HashSet;
import java.util.Set;

import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Version;
import org.hibernate.annotations.Any;
import org.hibernate.annotations.AnyDiscriminatorValue;
import org.hibernate.annotations.AnyKeyJavaClass;
import org.hibernate.annotations.Cache;
import org.hibernate.annotations.CacheConcurrencyStrategy;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.NaturalId;
import org.hibernate.annotations.NaturalIdCache;
import org.hibernate.annotations.SQLRestriction;

/**
 * Entities with restrictions, filters, caches and callbacks.
 */
final class Clubs {

	@Entity(name = "Club")
	@FilterDef(name = "active")
	static class Club {

		@Id
		long id;

		@ManyToMany
		@Filter(name = "active", condition = "dues > 0")
		Set<Member> members = new HashSet<>();

		@ElementCollection
		@Filter(name = "active", condition = "rules <> 'old'")
		Set<String> rules = new HashSet<>();

	}

	/**
	 * Can be marked as deleted in a basic attribute or in a reference.
	 */
	@Entity(name = "Member")
	@SQLRestriction("deleted = false and successor_id is null")
	static class Member {

		@Id
		long id;

		int dues;

		boolean deleted;

		@ManyToOne(fetch = FetchType.LAZY)
		Member successor;

		@Embedded
		Term term;

		@ManyToOne(fetch = FetchType.LAZY)
		Box box;

		@ElementCollection
		Set<String> badges = new HashSet<>();

	}

	@Embeddable
	record Term(int months, @ManyToOne(fetch = FetchType.LAZY) Club sponsor) {
	}

	@Entity(name = "Box")
	static class Box {

		@EmbeddedId
		BoxId id;

	}

	@Embeddable
	record BoxId(int tier, int seat) {
	}

	@Entity(name = "Complaint")
	@SQLRestriction("deleted = false")
	static class Complaint {

		@Id
		long id;

		boolean deleted;

		@Any
		@AnyKeyJavaClass(Long.class)
		@AnyDiscriminatorValue(discriminator = "club", entity = Club.class)
		@Column(name = "subject_type")
		@JoinColumn(name = "subject_id")
		Object subject;

	}

	@Entity(name = "Permit")
	@SQLRestriction("deleted = false")
	static class Permit {

		@Id
		long id;

		@Version
		int version;

		int uses;

		boolean deleted;

	}

	@Entity(name = "Locker")
	@DynamicUpdate
	@SQLRestriction("deleted = false")
	static class Locker {

		@Id
		long id;

		int uses;

		int rent;

		boolean deleted;

	}

	@Entity(name = "Voucher")
	@Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
	@NaturalIdCache
	static class Voucher {

		@Id
		@GeneratedValue(strategy = GenerationType.IDENTITY)
		Long id;

		@NaturalId
		String code = "spring";

		@ElementCollection
		Set<String> shops = new HashSet<>();

	}

	@Entity(name = "Poster")
	static class Poster {

		static Runnable onLoad;

		@Id
		long id;

		int copies;

		@ElementCollection
		Set<String> walls = new HashSet<>();

		@PostLoad
		void loaded() {
			onLoad.run();
		}

	}

	/**
	 * Only one test may use it, because the library remembers whether it is readable.
	 */
	@Entity(name = "Trophy")
	static class Trophy {

		@Id
		long id;

		int wins;

	}

}

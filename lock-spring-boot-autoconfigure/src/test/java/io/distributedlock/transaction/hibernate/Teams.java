package io.distributedlock.transaction.hibernate;

import java.util.HashSet;
import java.util.Set;

import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Version;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.OptimisticLockType;
import org.hibernate.annotations.OptimisticLocking;
import org.hibernate.annotations.SQLSelect;

/**
 * Entities that a reload of their owner or a query cannot bring up to date.
 */
final class Teams {

	@Entity(name = "Team")
	static class Team {

		@Id
		long id;

		@OneToMany(fetch = FetchType.EAGER)
		@JoinColumn(name = "team")
		Set<Player> players = new HashSet<>();

		@OneToMany(fetch = FetchType.EAGER)
		@JoinColumn(name = "team")
		Set<Coach> coaches = new HashSet<>();

	}

	@Entity(name = "Player")
	static class Player {

		@Id
		long id;

		@Version
		int version;

	}

	@Entity(name = "Coach")
	@DynamicUpdate
	@OptimisticLocking(type = OptimisticLockType.DIRTY)
	static class Coach {

		@Id
		long id;

		int wins;

		@ElementCollection
		Set<String> titles = new HashSet<>();

	}

	@Entity(name = "League")
	@SQLSelect(sql = "select id from League where id = ?")
	static class League {

		@Id
		long id;

		@ElementCollection
		Set<String> sponsors = new HashSet<>();

	}

}

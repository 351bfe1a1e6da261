package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

import jakarta.persistence.CascadeType;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OrderBy;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.Version;

/**
 * Entities with several collections, with and without a version.
 */
final class Courses {

	@Entity(name = "Course")
	static class Course {

		@Id
		long id;

		int requests;

		@OneToMany(mappedBy = "course")
		@OrderBy("place")
		List<Seat> seats = new ArrayList<>();

		/**
		 * Only a reload of the row can replace an array.
		 */
		@ElementCollection
		@OrderColumn
		String[] days = {};

		@OneToMany(cascade = CascadeType.ALL)
		@JoinColumn(name = "course")
		List<Note> notes = new ArrayList<>();

		@ManyToMany(cascade = CascadeType.PERSIST)
		Set<Note> shared = new HashSet<>();

	}

	@Entity(name = "Seat")
	static class Seat {

		@Id
		long id;

		Integer place;

		@ManyToOne
		Course course;

	}

	@Entity(name = "Note")
	static class Note {

		@Id
		@GeneratedValue
		Long id;

	}

	@Entity(name = "Room")
	static class Room {

		@Id
		long id;

		@Version
		int version;

		int visits;

		@OneToMany(mappedBy = "room", cascade = CascadeType.ALL, orphanRemoval = true)
		List<Desk> desks = new ArrayList<>();

		@OneToMany(cascade = CascadeType.ALL)
		@JoinColumn(name = "room")
		Set<Note> notes = new HashSet<>();

	}

	@Entity(name = "Desk")
	static class Desk {

		@Id
		long id;

		@ManyToOne
		Room room;

	}

}

package io.distributedlock.transaction;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;

import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/**
 * Entities whose columns store a value in another form.
 */
final class Columns {

	@Entity(name = "PhoneCall")
	static class Call {

		@Id
		long id;

		int cents;

		@Column(columnDefinition = "date")
		Date billed;

		@Column(columnDefinition = "timestamp(0) with time zone")
		Instant answered;

		Instant ended;

		Instant[] rings;

		Duration credit;

		@ElementCollection
		List<Duration> pauses = new ArrayList<>();

	}

}

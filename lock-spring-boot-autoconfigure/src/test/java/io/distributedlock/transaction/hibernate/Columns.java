package io.distributedlock.transaction.hibernate;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.UUID;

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

	@Entity(name = "Sample")
	static class Sample {

		@Id
		UUID id = UUID.randomUUID();

		int uses;

		String name = "ab";

		String remark;

		@Column(columnDefinition = "char(5)")
		String code = "ab";

		double ratio = 10.4;

		@Column(columnDefinition = "integer")
		double count = 10.4;

		@Column(columnDefinition = "real")
		double weight = 1.23456789;

		@Column(precision = 10, scale = 2)
		BigDecimal price = new BigDecimal("10.40");

		LocalDateTime taken = LocalDateTime.parse("2026-12-31T10:30:00.4");

		@Column(columnDefinition = "date")
		LocalDateTime sent = this.taken;

		LocalDateTime[] checks = { this.taken, this.taken.plusHours(1) };

	}

}

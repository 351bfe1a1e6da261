package io.distributedlock.deadlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.store.Note;

/**
 * What the reports of other instances have said in one round, and what their exchange has
 * cost.
 */
final class Reading {

	/**
	 * Limits the exchange to 5,000 keys a second.
	 */
	private static final long PAUSE_PER_KEY = Duration.ofNanos(200_000).toNanos();

	/**
	 * Limits the reading of large reports to about a megabyte a second.
	 */
	private static final long PAUSE_PER_CHARACTER = 1000;

	private final Set<String> wanted = new HashSet<>();

	private final Set<String> wantedByCommonKey = new HashSet<>();

	private final Map<String, Wait> waits = new HashMap<>();

	/**
	 * For each wait, the rounds of other instances that preceded its reports.
	 */
	private final Map<String, List<Map<String, Long>>> seenBefore = new HashMap<>();

	private final Map<String, Long> suspecting = new HashMap<>();

	private long pause;

	/**
	 * Add a report from under a lock. A wait appears under each wanted lock that its
	 * thread holds, so its holds are collected.
	 */
	Report add(Note note) {
		Report report = Report.of(note);
		this.wanted.addAll(report.wanted());
		if (report.suspects()) {
			this.suspecting.merge(note.author(), note.version(), Math::max);
		}
		for (Wait wait : report.waits()) {
			Wait known = this.waits.putIfAbsent(wait.id(), wait);
			if (known != null) {
				known.holds().addAll(wait.holds());
			}
			this.seenBefore.computeIfAbsent(wait.id(), (id) -> new ArrayList<>()).add(report.seen());
		}
		return report;
	}

	void addCommon(Note note) {
		this.wantedByCommonKey.addAll(Report.of(note).wanted());
	}

	void countKeys(int keys) {
		this.pause += keys * PAUSE_PER_KEY;
	}

	void countCharacters(int characters) {
		this.pause += characters * PAUSE_PER_CHARACTER;
	}

	/**
	 * Return the locks for which this instance waits through threads of other instances.
	 */
	Set<String> wanted() {
		return this.wanted;
	}

	Set<String> wantedByCommonKey() {
		return this.wantedByCommonKey;
	}

	Collection<Wait> waits() {
		return this.waits.values();
	}

	/**
	 * Return the instances that need a deadlock confirmed, each with its latest round.
	 */
	Map<String, Long> suspecting() {
		return this.suspecting;
	}

	/**
	 * Return the latest round of an instance that had begun when a wait was examined.
	 */
	long examinedIn(Wait wait, String instance) {
		return this.seenBefore.getOrDefault(wait.id(), List.of())
			.stream()
			.mapToLong((seen) -> seen.getOrDefault(instance, 0L))
			.min()
			.orElse(0);
	}

	/**
	 * Return whether the next round may come to another result than this one.
	 */
	boolean hasNewsSince(Reading before) {
		return !this.suspecting.isEmpty() || !before.wanted.containsAll(this.wanted)
				|| !before.waits.keySet().containsAll(this.waits.keySet());
	}

	/**
	 * Return the nanoseconds that must pass before the next exchange.
	 */
	long pause() {
		return this.pause;
	}

}

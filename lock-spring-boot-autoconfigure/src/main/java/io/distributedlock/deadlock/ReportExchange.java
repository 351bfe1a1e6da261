package io.distributedlock.deadlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.store.Note;
import io.distributedlock.store.NoteStore;

/**
 * Carries {@link Report reports} between instances. An instance writes a report under
 * each lock that its blocked threads hold. It reads those under the locks that they want,
 * then under the locks that these reports want, and so on. So it hears only of threads
 * that it waits for.
 * <p>
 * A thread may have too many locks for a report under each, and then gets one only under
 * those that are known to be wanted. Two such threads would never learn of each other.
 * Their instances therefore list the wanted locks under one common key.
 * <p>
 * Used by the thread of the timer only.
 */
final class ReportExchange {

	static final Duration TTL = Duration.ofSeconds(3);

	/**
	 * The prefix of the keys of reports. It cannot collide with the key of a lock,
	 * because the name of a lock has no colon.
	 */
	private static final String PREFIX = "distributed-lock:waits:";

	private static final String COMMON_KEY = "distributed-lock:wanted";

	private static final int MAX_FOLLOWED = 4000;

	private static final int NOTES_PER_WRITE = 250;

	private final Map<String, Written> written = new HashMap<>();

	private final String instance;

	private final NoteStore notes;

	private final Executor timer;

	private final Duration timeout;

	private final Function<Throwable, List<Note>> onFailure;

	ReportExchange(String instance, NoteStore notes, Executor timer, Duration timeout,
			Function<Throwable, List<Note>> onFailure) {
		this.instance = instance;
		this.notes = notes;
		this.timer = timer;
		this.timeout = timeout;
		this.onFailure = onFailure;
	}

	/**
	 * Return whether the store has reports of this instance.
	 */
	boolean hasReports() {
		return !this.written.isEmpty();
	}

	/**
	 * Replace the reports of this instance, and read those that concern it.
	 * @param round the version of the reports
	 * @param reports the reports by the lock that their threads hold
	 * @param wanted the locks that threads of this instance want
	 * @param common the locks to list under the common key, or none to stay away from it
	 * @return the reading, without the reports that the store did not supply in time
	 */
	CompletionStage<Reading> exchange(long round, Map<String, Report> reports, Set<String> wanted, Set<String> common) {
		Map<String, Report> all = new HashMap<>();
		reports.forEach((key, report) -> all.put(PREFIX + key, report));
		Reading reading = new Reading();
		List<CompletableFuture<?>> pending = new ArrayList<>();
		if (!common.isEmpty()) {
			all.put(COMMON_KEY, new Report(common, List.of(), false, Map.of()));
			pending.add(read(COMMON_KEY).thenAcceptAsync((read) -> ofOthers(read, reading).forEach(reading::addCommon),
					this.timer));
		}
		Map<String, Note> changes = changes(round, all);
		reading.countKeys(changes.size());
		pending.addAll(write(changes));
		pending.add(follow(wanted, new HashSet<>(wanted), reading));
		return Futures.allOf(pending.stream()).thenApply((done) -> reading);
	}

	/**
	 * Select the notes to write. A report with waits is always written, as its version
	 * shows the others how recent it is.
	 */
	private Map<String, Note> changes(long round, Map<String, Report> reports) {
		Map<String, Note> changes = new HashMap<>();
		for (String key : this.written.keySet()) {
			if (!reports.containsKey(key)) {
				changes.put(key, new Note(this.instance, round, ""));
			}
		}
		this.written.keySet().removeAll(changes.keySet());
		long now = System.nanoTime();
		reports.forEach((key, report) -> {
			Written before = this.written.get(key);
			if (before == null || !report.waits().isEmpty() || !before.report().equals(report)
					|| now - before.at() >= TTL.toNanos() / 3) {
				this.written.put(key, new Written(report, now));
				changes.put(key, new Note(this.instance, round, report.text()));
			}
		});
		return changes;
	}

	/**
	 * Write notes in batches. A failed write is not repeated: the next refresh replaces
	 * the note, or it expires.
	 */
	private List<CompletableFuture<?>> write(Map<String, Note> changes) {
		List<CompletableFuture<?>> replies = new ArrayList<>();
		List<Map.Entry<String, Note>> entries = List.copyOf(changes.entrySet());
		for (int i = 0; i < entries.size(); i += NOTES_PER_WRITE) {
			Map<String, Note> batch = entries.subList(i, Math.min(i + NOTES_PER_WRITE, entries.size()))
				.stream()
				.collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
			replies.add(call(() -> this.notes.write(batch, TTL).thenApply((reply) -> List.of())));
		}
		return replies;
	}

	/**
	 * Read the reports under some locks, and then under those that they want.
	 * @param followed the locks that were read before or are read now
	 */
	private CompletableFuture<Reading> follow(Set<String> keys, Set<String> followed, Reading reading) {
		if (keys.isEmpty()) {
			return CompletableFuture.completedFuture(reading);
		}
		reading.countKeys(keys.size());
		List<CompletableFuture<List<Note>>> replies = keys.stream().map((key) -> read(PREFIX + key)).toList();
		return Futures.allOf(replies.stream()).thenComposeAsync((done) -> {
			Set<String> next = new HashSet<>();
			for (CompletableFuture<List<Note>> reply : replies) {
				for (Note note : ofOthers(FutureWaits.join(reply), reading)) {
					for (String key : reading.add(note).wanted()) {
						if (followed.size() < MAX_FOLLOWED && followed.add(key)) {
							next.add(key);
						}
					}
				}
			}
			return follow(next, followed, reading);
		}, this.timer);
	}

	private List<Note> ofOthers(List<Note> read, Reading reading) {
		read.forEach((note) -> reading.countCharacters(note.text().length()));
		return read.stream().filter((note) -> !note.author().equals(this.instance)).toList();
	}

	private CompletableFuture<List<Note>> read(String key) {
		return call(() -> this.notes.read(key));
	}

	/**
	 * Call the store, and treat a failure as an empty reply. The round goes on, because
	 * other keys may be on servers that work.
	 */
	private CompletableFuture<List<Note>> call(Supplier<CompletionStage<List<Note>>> command) {
		return LockTimer.SHARED
			.limit(CompletableFuture.completedFuture(command).thenCompose(Supplier::get), this.timeout.toNanos())
			.exceptionally(this.onFailure);
	}

	private record Written(Report report, long at) {
	}

}

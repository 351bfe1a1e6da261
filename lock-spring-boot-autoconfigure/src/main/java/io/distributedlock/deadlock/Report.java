package io.distributedlock.deadlock;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;

import io.distributedlock.store.Note;
import io.distributedlock.store.NoteText;

/**
 * What an instance tells the others about its blocked threads that hold one lock.
 *
 * @param wanted the keys that they wait for
 * @param waits their waits, if the instance knows that the lock is wanted. Each names
 * only this lock among its holds
 * @param suspects whether the instance needs the others to confirm a deadlock
 * @param seen for each instance that suspects one, the version of its report that was
 * read before the threads were examined
 */
record Report(Set<String> wanted, List<Wait> waits, boolean suspects, Map<String, Long> seen) {

	static final Report EMPTY = new Report(Set.of(), List.of(), false, Map.of());

	String text() {
		StringBuilder text = new StringBuilder(this.suspects ? NoteText.line("suspects") : "");
		this.seen.forEach((instance, version) -> text.append(NoteText.line("seen", instance, version)));
		this.wanted.forEach((key) -> text.append(NoteText.line("wanted", key)));
		for (Wait wait : this.waits) {
			text.append(NoteText.line("wait", wait.number(), wait.rank().since(), wait.thread(), wait.method(),
					wait.key(), wait.permits(), wait.queued(), wait.millisLeft(), wait.rank().optional(),
					wait.rank().waitTime()));
			wait.holds()
				.forEach((hold) -> text
					.append(NoteText.line("hold", hold.key(), hold.method(), hold.exclusive(), hold.millisLeft())));
		}
		return text.toString();
	}

	/**
	 * Read a report. A damaged one counts as empty.
	 */
	static Report of(Note note) {
		Set<String> wanted = new HashSet<>();
		List<Wait> waits = new ArrayList<>();
		Map<String, Long> seen = new HashMap<>();
		boolean suspects = false;
		try {
			for (List<String> line : NoteText.lines(note.text())) {
				switch (line.get(0)) {
					case "suspects" -> {
						suspects = true;
					}
					case "seen" -> seen.put(line.get(1), Long.parseLong(line.get(2)));
					case "wanted" -> wanted.add(line.get(1));
					case "wait" -> waits.add(readWait(note.author(), line));
					case "hold" -> waits.getLast().holds().add(readHold(line));
					default -> {
						// Ignore unknown lines, which a later version may have written
					}
				}
			}
			return new Report(wanted, waits, suspects, seen);
		}
		catch (NumberFormatException | IndexOutOfBoundsException | NoSuchElementException _) {
			return EMPTY;
		}
	}

	private static Wait readWait(String instance, List<String> line) {
		Wait.Rank rank = new Wait.Rank(Boolean.parseBoolean(line.get(9)), Long.parseLong(line.get(2)),
				Long.parseLong(line.get(10)));
		return new Wait(instance, Long.parseLong(line.get(1)), rank, line.get(3), NoteText.optional(line.get(4)),
				line.get(5), Integer.parseInt(line.get(6)), Boolean.parseBoolean(line.get(7)),
				Long.parseLong(line.get(8)), new ArrayList<>());
	}

	private static Wait.Hold readHold(List<String> line) {
		return new Wait.Hold(line.get(1), NoteText.optional(line.get(2)), Boolean.parseBoolean(line.get(3)),
				Long.parseLong(line.get(4)));
	}

}

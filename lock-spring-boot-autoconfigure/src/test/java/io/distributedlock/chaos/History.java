package io.distributedlock.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The actions of the clients of a campaign, as recorded by the clients.
 */
final class History {

	private final Map<String, Hold> holds = new LinkedHashMap<>();

	private final Map<String, Hold> uses = new LinkedHashMap<>();

	private final List<Event> events = new ArrayList<>();

	private final List<Wait> waits = new ArrayList<>();

	private final List<Stall> stalls = new ArrayList<>();

	private final List<Loss> losses = new ArrayList<>();

	private final List<String> errors = new ArrayList<>();

	/**
	 * Add the records of a client. The last line of a killed client may be incomplete.
	 * @param client the name of the client
	 * @param file the file that it has written with {@link HistoryWriter}
	 */
	void read(String client, Path file) throws IOException {
		String text = Files.readString(file);
		text.substring(0, text.lastIndexOf('\n') + 1).lines().forEach((line) -> add(client, line.split(" ")));
	}

	private void add(String client, String[] line) {
		switch (line[0]) {
			case HistoryWriter.HOLD -> add(hold(client, line));
			case HistoryWriter.USE -> addUse(hold(client, line));
			case HistoryWriter.EVENT -> add(new Event(Event.Kind.valueOf(line[1]), line[2], interval(line, 3)));
			case HistoryWriter.WAIT ->
				add(new Wait(client, line[1], interval(line, 2), Duration.ofNanos(Long.parseLong(line[4]))));
			case HistoryWriter.STALL -> add(new Stall(client, interval(line, 1)));
			case HistoryWriter.LOSS -> add(new Loss(client + "-" + line[1], Boolean.parseBoolean(line[2]),
					Duration.ofNanos(Long.parseLong(line[3]))));
			case HistoryWriter.ERROR -> this.errors.add(client + ": " + String.join(" ", line));
			default -> throw new IllegalArgumentException(line[0]);
		}
	}

	private static Hold hold(String client, String[] line) {
		return new Hold(client + "-" + line[1], line[2], Long.parseLong(line[3]), Long.parseLong(line[4]),
				interval(line, 5), Integer.parseInt(line[7]));
	}

	private static Interval interval(String[] line, int index) {
		return new Interval(Long.parseLong(line[index]), Long.parseLong(line[index + 1]));
	}

	History add(Hold hold) {
		this.holds.merge(hold.id() + " " + hold.key(), hold, Hold::until);
		return this;
	}

	History addUse(Hold use) {
		this.uses.merge(use.id() + " " + use.key(), use, Hold::until);
		return this;
	}

	History add(Event event) {
		this.events.add(event);
		return this;
	}

	History add(Wait wait) {
		this.waits.add(wait);
		return this;
	}

	History add(Stall stall) {
		this.stalls.add(stall);
		return this;
	}

	History add(Loss loss) {
		this.losses.add(loss);
		return this;
	}

	Collection<Hold> holds() {
		return this.holds.values();
	}

	/**
	 * Return the holds through lock tokens, which repeat the fencing token of an earlier
	 * hold.
	 */
	Collection<Hold> uses() {
		return this.uses.values();
	}

	List<Event> events() {
		return this.events;
	}

	List<Wait> waits() {
		return this.waits;
	}

	List<Stall> stalls() {
		return this.stalls;
	}

	List<Loss> losses() {
		return this.losses;
	}

	/**
	 * Return the exceptions that no client should see.
	 */
	List<String> errors() {
		return this.errors;
	}

}

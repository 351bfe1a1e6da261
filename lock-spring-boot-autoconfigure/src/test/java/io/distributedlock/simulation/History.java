package io.distributedlock.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

import io.distributedlock.engine.SimulatedTime;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;

/**
 * The events of one run. They are put into words only if somebody reads them.
 */
final class History {

	private final SimulatedTime time;

	private final List<Event> events = new ArrayList<>();

	private final Set<Object> kinds = new HashSet<>();

	History(SimulatedTime time) {
		this.time = time;
	}

	/**
	 * Record an event.
	 * @param words the parts of a sentence, whose text must not change later
	 */
	void add(Object... words) {
		this.events.add(new Event(this.time.nanoTime(), Arrays.asList(words)));
		for (Object word : words) {
			if (word instanceof Enum) {
				this.kinds.add(word);
			}
		}
	}

	/**
	 * Return the kinds of call, fault and outcome that the events have named.
	 */
	Set<Object> kinds() {
		return this.kinds;
	}

	int size() {
		return this.events.size();
	}

	/**
	 * Return the last events, after the earlier ones of the calls that a message names.
	 */
	String excerpt(String message, int last) {
		int cut = Math.max(size() - last, 0);
		List<Event> earlier = this.events.stream().limit(cut).filter((event) -> event.hasCallNamedIn(message)).toList();
		return (earlier.isEmpty() ? "" : lines(earlier) + "\n...\n") + lines(this.events.subList(cut, size()));
	}

	private static String lines(List<Event> events) {
		return events.stream().map(Event::toString).collect(Collectors.joining("\n"));
	}

	@Override
	public String toString() {
		return lines(this.events);
	}

	private record Event(long time, List<Object> words) {

		boolean hasCallNamedIn(String message) {
			return this.words.stream().anyMatch((word) -> word instanceof Call && message.contains(word.toString()));
		}

		@Override
		public String toString() {
			String text = this.words.stream().map(Event::describe).collect(Collectors.joining(" "));
			String withShortOwnerIds = text.replaceAll("@host/1:\\w+|(?<=\\d)=[\\w-]+", "");
			return "%12s  %s".formatted(Nanos.format(this.time), withShortOwnerIds);
		}

		private static String describe(Object word) {
			if (word instanceof List<?> list) {
				return list.stream().map(Event::describe).collect(Collectors.joining(", "));
			}
			if (word instanceof LeaseRequest request) {
				return "%s as %s for %s".formatted(request.key(), request.owner(), describe(request.ttl()));
			}
			if (word instanceof AcquireReply.Busy busy) {
				return "held by %s for another %s".formatted(busy.holder(), describe(busy.remaining()));
			}
			return (word instanceof Duration duration) ? Nanos.format(duration.toNanos()) : String.valueOf(word);
		}

	}

}

package io.distributedlock.chaos;

import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.chaos.Event.Kind;

/**
 * The events of one order or lock token.
 *
 * @param subject the order or lock token
 * @param all its events
 */
record Timeline(String subject, List<Event> all) {

	static List<Timeline> bySubject(Collection<Event> events) {
		return events.stream()
			.collect(Collectors.groupingBy(Event::subject))
			.entrySet()
			.stream()
			.map((entry) -> new Timeline(entry.getKey(), entry.getValue()))
			.toList();
	}

	Stream<Interval> times(Kind... kinds) {
		return this.all.stream().filter((event) -> List.of(kinds).contains(event.kind())).map(Event::time);
	}

}

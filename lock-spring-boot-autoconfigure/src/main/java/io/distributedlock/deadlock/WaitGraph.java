package io.distributedlock.deadlock;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

import io.distributedlock.LockDeadlockException;

/**
 * Who waits for whom. A cycle alone is no deadlock, as a running thread may return a
 * permit. So the graph keeps a thread only if the other threads in the graph hold enough
 * to keep it out. A deadlock is a group of them that all wait for each other, and for no
 * thread outside the group.
 */
final class WaitGraph {

	/**
	 * A caller that expects to fail gives way first. Otherwise the victim is the wait
	 * that ends first: without detection, it would be the one to fail.
	 */
	private static final Comparator<Wait> VICTIMS_FIRST = Comparator.comparing((Wait wait) -> !wait.rank().optional())
		.thenComparingLong((wait) -> wait.rank().end())
		.thenComparing(Wait::instance)
		.thenComparingLong(Wait::number);

	private static final int MAX_CANDIDATES = 8;

	private final Set<Vertex> stuck = new LinkedHashSet<>();

	private WaitGraph(List<Wait> waits) {
		waits.stream().sorted(VICTIMS_FIRST).map(Vertex::new).forEach(this.stuck::add);
		Map<String, List<Vertex>> waiters = this.stuck.stream()
			.collect(Collectors.groupingBy((vertex) -> vertex.wait.key()));
		for (Vertex holder : this.stuck) {
			for (Wait.Hold hold : holder.wait.holds()) {
				waiters.getOrDefault(hold.key(), List.of()).forEach((waiter) -> waiter.waitFor(holder, hold));
			}
		}
		remove(this.stuck.stream().filter(Vertex::mayEnter).toList());
	}

	/**
	 * Find the deadlocks. The same waits give the same victims on every instance.
	 */
	static List<Deadlock> deadlocks(List<Wait> waits) {
		WaitGraph graph = new WaitGraph(waits);
		List<Deadlock> found = new ArrayList<>();
		while (!graph.stuck.isEmpty()) {
			Set<Vertex> group = closedGroup(graph.stuck.iterator().next());
			List<Wait> members = group.stream().map((vertex) -> vertex.wait).toList();
			found.add(new Deadlock(members,
					cycle(victim(group, members)).stream().map((vertex) -> vertex.wait).toList()));
			graph.remove(group);
		}
		return found;
	}

	/**
	 * Remove threads, and all that can continue once those have released their locks.
	 */
	private void remove(Collection<Vertex> running) {
		Deque<Vertex> open = new ArrayDeque<>(running);
		while (!open.isEmpty()) {
			Vertex next = open.remove();
			if (this.stuck.remove(next)) {
				for (Vertex waiter : next.waiters) {
					waiter.holders.remove(next);
					if (waiter.mayEnter()) {
						open.add(waiter);
					}
				}
			}
		}
	}

	private static Set<Vertex> closedGroup(Vertex start) {
		Vertex member = start;
		while (true) {
			Set<Vertex> ahead = reach(member, (vertex) -> vertex.holders).keySet();
			List<Vertex> beyond = new ArrayList<>(ahead);
			beyond.removeAll(
					reach(member, (vertex) -> vertex.waiters.stream().filter(ahead::contains).toList()).keySet());
			if (beyond.isEmpty()) {
				return ahead;
			}
			member = beyond.getLast();
		}
	}

	/**
	 * Choose the thread that gives way. Among equally impatient threads, prefer one that
	 * frees the whole group, such as the writer among several readers. Such a thread is
	 * on every cycle, so any one cycle supplies the candidates.
	 */
	private static Vertex victim(Set<Vertex> group, List<Wait> members) {
		Comparator<Vertex> order = Comparator.comparing((vertex) -> vertex.wait, VICTIMS_FIRST);
		Vertex first = Collections.min(group, order);
		return cycle(first).stream()
			.filter((candidate) -> candidate.wait.rank().isAsImpatientAs(first.wait.rank()))
			.sorted(order)
			.limit(MAX_CANDIDATES)
			.filter((candidate) -> endsWithout(candidate.wait, members))
			.findFirst()
			.orElse(first);
	}

	private static boolean endsWithout(Wait victim, List<Wait> members) {
		return new WaitGraph(members.stream().filter((wait) -> !wait.equals(victim)).toList()).stuck.isEmpty();
	}

	private static Deque<Vertex> cycle(Vertex start) {
		Map<Vertex, Vertex> predecessors = reach(start, (vertex) -> vertex.holders);
		Deque<Vertex> cycle = new ArrayDeque<>();
		Vertex vertex = start;
		do {
			vertex = Objects.requireNonNull(predecessors.get(vertex));
			cycle.addFirst(vertex);
		}
		while (!vertex.equals(start));
		return cycle;
	}

	/**
	 * Return what can be reached in one step or more, nearest first, each with its
	 * predecessor.
	 */
	private static Map<Vertex, Vertex> reach(Vertex start, Function<Vertex, Collection<Vertex>> edges) {
		Map<Vertex, Vertex> predecessors = new LinkedHashMap<>();
		Deque<Vertex> open = new ArrayDeque<>(List.of(start));
		while (!open.isEmpty()) {
			Vertex from = open.remove();
			for (Vertex to : edges.apply(from)) {
				if (predecessors.putIfAbsent(to, from) == null) {
					open.add(to);
				}
			}
		}
		return predecessors;
	}

	/**
	 * Threads that cannot continue.
	 *
	 * @param members all of them
	 * @param cycle the shortest cycle that begins with the victim
	 */
	record Deadlock(List<Wait> members, List<Wait> cycle) {

		Wait victim() {
			return this.cycle.get(0);
		}

		List<LockDeadlockException.Link> links() {
			int size = this.cycle.size();
			return IntStream.range(0, size)
				.mapToObj((i) -> this.cycle.get(i).asLinkAfter(this.cycle.get((i + size - 1) % size)))
				.toList();
		}

	}

	private static final class Vertex {

		private final Wait wait;

		private final Set<Vertex> holders = new LinkedHashSet<>();

		private final List<Vertex> waiters = new ArrayList<>();

		private boolean excluded;

		Vertex(Wait wait) {
			this.wait = wait;
		}

		void waitFor(Vertex holder, Wait.Hold hold) {
			// A hold does not block the waiter if it expires before the wait ends, or if
			// both are shared
			if (hold.millisLeft() > this.wait.millisLeft()
					&& (hold.exclusive() || this.wait.permits() < Integer.MAX_VALUE)) {
				this.holders.add(holder);
				holder.waiters.add(this);
				this.excluded |= hold.exclusive();
			}
		}

		boolean mayEnter() {
			return this.holders.isEmpty() || (!this.excluded && this.holders.size() < this.wait.permits());
		}

	}

}

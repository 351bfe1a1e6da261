package io.distributedlock.structure;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;

/**
 * Finds the groups of classes in which each depends on all others, directly or not. A
 * nested class counts as its outer class.
 */
final class ClassCycles {

	private final Map<String, Set<String>> dependencies = new HashMap<>();

	private ClassCycles(JavaClasses classes) {
		for (JavaClass type : classes) {
			Set<String> targets = this.dependencies.computeIfAbsent(outerName(type), (name) -> new HashSet<>());
			type.getDirectDependenciesFromSelf().forEach((use) -> targets.add(outerName(use.getTargetClass())));
		}
	}

	/**
	 * Return the names of the classes in each group. A class outside of any cycle is a
	 * group of its own.
	 */
	static Set<Set<String>> in(JavaClasses classes) {
		ClassCycles cycles = new ClassCycles(classes);
		return cycles.dependencies.keySet().stream().map(cycles::groupOf).collect(Collectors.toSet());
	}

	private Set<String> groupOf(String name) {
		Set<String> group = reachableFrom(name);
		group.removeIf((other) -> !reachableFrom(other).contains(name));
		return group;
	}

	private Set<String> reachableFrom(String start) {
		Set<String> reached = new TreeSet<>();
		Deque<String> open = new ArrayDeque<>(Set.of(start));
		while (!open.isEmpty()) {
			String name = open.pop();
			if (this.dependencies.containsKey(name) && reached.add(name)) {
				open.addAll(this.dependencies.get(name));
			}
		}
		return reached;
	}

	private static String outerName(JavaClass type) {
		return type.getBaseComponentType().getName().replaceFirst("\\$.*", "");
	}

}

package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

import io.distributedlock.interceptor.call.LockDefinition;
import io.distributedlock.interceptor.call.LockedMethod;
import io.distributedlock.interceptor.key.LockKeyExpression;
import io.distributedlock.internal.PrintableLog;

/**
 * Warns of overloads with {@code onceFor} that can have the same lock. A mark names its
 * method without the parameter types, so the success of one overload refuses the others.
 */
final class OnceOverloads {

	private static final PrintableLog logger = PrintableLog.of(OnceOverloads.class);

	private OnceOverloads() {
	}

	static void report(List<DeclaredLock> locks) {
		Map<List<Object>, Set<String>> methodsByMark = new LinkedHashMap<>();
		for (DeclaredLock each : locks) {
			LockDefinition lock = each.definition();
			Method method = each.target().method();
			for (String key : (lock.onceFor() != null) ? keyPatterns(lock, method) : List.<String>of()) {
				List<Object> mark = List.of(each.target().userClass(), method.getName(), lock.spec().key(), key);
				methodsByMark.computeIfAbsent(mark, (same) -> new TreeSet<>()).add(LockedMethod.describe(method));
			}
		}
		methodsByMark.values()
			.stream()
			.filter((methods) -> methods.size() > 1)
			.distinct()
			.forEach((methods) -> logger
				.warn(("The overloads %s count as one method for onceFor: after one has succeeded, the others are "
						+ "refused as duplicates for the same key. Give them different names. If they must count as "
						+ "one, let them call one method with onceFor in another bean.")
					.formatted(methods)));
	}

	/**
	 * Return the fixed texts of the keys, except for keys with the class of an argument,
	 * which tells overloads apart.
	 */
	private static Collection<String> keyPatterns(LockDefinition lock, Method method) {
		LockKeyExpression key = lock.key();
		if (key == null) {
			return List.of("");
		}
		Map<String, String> patterns = key.shape().fixedTexts(method);
		patterns.keySet().removeIf((expression) -> expression.matches(".*\\.class\\b.*"));
		return patterns.values();
	}

}

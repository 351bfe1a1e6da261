package io.distributedlock.interceptor.selfcall;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.interceptor.call.LockDefinition;
import io.distributedlock.interceptor.key.KeyShape;
import io.distributedlock.interceptor.key.LockKeyExpression;

/**
 * The locks that are held at a point of the code.
 *
 * @param annotated the keys that the proxy has locked, with their permits
 * @param acquired the specifications that the code has given to {@code LockOperations}
 */
record HeldLocks(Map<String, Integer> annotated, Set<Value> acquired) {

	static final HeldLocks NONE = new HeldLocks(Map.of(), Set.of());

	static final HeldLocks ALL = NONE.and(Set.of(Values.UNKNOWN));

	static HeldLocks of(List<LockDefinition> locks, Method method, List<Value> arguments) {
		Map<String, Integer> annotated = new HashMap<>();
		for (LockDefinition lock : locks) {
			for (String key : keys(lock, method, arguments)) {
				annotated.merge(key, lock.spec().permits(), Math::min);
			}
		}
		return new HeldLocks(annotated, Set.of());
	}

	HeldLocks and(Collection<Value> specs) {
		if (this.acquired.containsAll(specs)) {
			return this;
		}
		Set<Value> acquired = new HashSet<>(this.acquired);
		acquired.addAll(specs);
		return new HeldLocks(this.annotated, acquired);
	}

	/**
	 * Return whether a call is as safe as if the proxy had taken a lock for it. Whoever
	 * takes a lock in code has thought of the proxy, so only another name counts against
	 * such a lock.
	 * @param lock the lock of the method that is called
	 * @param method that method
	 * @param arguments its receiver and arguments
	 * @return whether the lock is held, for no more callers than it admits
	 */
	boolean include(LockDefinition lock, Method method, List<Value> arguments) {
		for (Value each : this.acquired) {
			if (!(each instanceof Value.Spec spec) || spec.name().equals(nameOf(lock))) {
				return true;
			}
		}
		int permits = lock.spec().permits();
		return keys(lock, method, arguments).stream()
			.allMatch((key) -> includes(key, permits) || (key.endsWith(KeyShape.ELEMENT)
					&& includes(key.substring(0, key.length() - KeyShape.ELEMENT.length()), permits)));
	}

	private boolean includes(String key, int permits) {
		Integer held = this.annotated.get(key);
		return held != null && held <= permits;
	}

	private static List<String> keys(LockDefinition lock, Method method, List<Value> arguments) {
		String prefix = nameOf(lock) + "::";
		LockKeyExpression expression = lock.key();
		if (expression == null) {
			String key = lock.spec().key();
			return List.of(key.startsWith(prefix) ? prefix + KeyShape.literal(key.substring(prefix.length())) : key);
		}
		List<String> texts = arguments.stream().skip(1).map(Value::text).toList();
		return expression.shape().keys(method, texts).stream().map(prefix::concat).toList();
	}

	private static String nameOf(LockDefinition lock) {
		return lock.spec().key().startsWith("::") ? "" : lock.spec().name();
	}

}

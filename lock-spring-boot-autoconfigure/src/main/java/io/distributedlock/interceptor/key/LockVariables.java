package io.distributedlock.interceptor.key;

import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;

import io.distributedlock.InternalApi;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import org.jspecify.annotations.Nullable;

import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.core.ResolvableType;

/**
 * The variables of a key expression: the parameters of the locked method, by position
 * ({@code #p0}, {@code #a0}) and by name. If they collide, the name wins. A parameter for
 * the lease is not a variable, as there is no lease yet.
 *
 * @param positions the position of the parameter for each variable
 * @param method the method whose parameter names count
 * @param userClass the class of the target, which knows type variables
 * @param named whether the names of the parameters are known, true for a method without
 * parameters
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record LockVariables(Map<String, Integer> positions, Method method, Class<?> userClass, boolean named) {

	/**
	 * Determine the variables of a method.
	 * @param method the method whose parameter names count
	 * @param userClass the class of the target, which knows type variables
	 * @return its variables
	 */
	public static LockVariables of(Method method, Class<?> userClass) {
		Map<String, Integer> positions = new LinkedHashMap<>();
		Class<?>[] types = method.getParameterTypes();
		int count = types.length - (KotlinDetector.isSuspendingFunction(method) ? 1 : 0);
		for (int i = 0; i < count; i++) {
			positions.put("p" + i, i);
			positions.put("a" + i, i);
		}
		ParameterNameDiscoverer discoverer = new DefaultParameterNameDiscoverer();
		@Nullable String @Nullable [] names = discoverer.getParameterNames(method);
		if (names != null) {
			for (int i = 0; i < count; i++) {
				String name = names[i];
				if (name != null) {
					positions.put(name, i);
				}
			}
		}
		positions.values().removeIf((position) -> isForLease(types[position]));
		return new LockVariables(positions, method, userClass, names != null);
	}

	/**
	 * Return the position of the argument that is the value of a variable.
	 * @param name the name of the variable, without {@code #}
	 * @return the position, or null if there is no such variable
	 */
	@Nullable Integer positionOf(String name) {
		return this.positions.get(name);
	}

	/**
	 * Return the type of a variable.
	 * @param name the name of the variable, without {@code #}
	 * @return the type, or null if there is no such variable
	 */
	@Nullable ResolvableType typeOf(String name) {
		Integer position = this.positions.get(name);
		return (position != null) ? ResolvableType.forMethodParameter(this.method, position, this.userClass) : null;
	}

	/**
	 * Return whether a parameter may have a value class of Kotlin as its type. Such a
	 * parameter is just its value. The compiler gives such methods a name with a hyphen.
	 * @return whether there may be such parameters
	 */
	boolean haveValueClasses() {
		return this.method.getName().indexOf('-') > 0;
	}

	/**
	 * Return the variables as they are written in an expression.
	 * @return text like {@code #p0, #a0, #orderId, #root}
	 */
	String describe() {
		return this.positions.keySet().stream().map((name) -> "#" + name + ", ").collect(Collectors.joining())
				+ "#root";
	}

	/**
	 * Return whether a parameter receives leases. It is no variable, as it has no value
	 * before the key is known.
	 * @param type the type of the parameter
	 * @return whether it receives leases
	 */
	public static boolean isForLease(Class<?> type) {
		return type == LockLease.class || type == LockLeases.class;
	}

}

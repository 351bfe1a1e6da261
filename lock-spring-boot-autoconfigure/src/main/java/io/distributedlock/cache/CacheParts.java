package io.distributedlock.cache;

import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheResolver;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the managers, resolvers, caches and writers that a bean consists of. It reads
 * their fields, because managers have no public accessor for their writers and defaults,
 * and the parts inside composites and decorators are often not beans.
 */
final class CacheParts {

	private CacheParts() {
	}

	static boolean isPart(Object value) {
		return value instanceof CacheManager || value instanceof Cache || value instanceof RedisCacheWriter
				|| value instanceof CacheResolver;
	}

	/**
	 * Return an object and all parts inside it, or nothing if it is not a part itself.
	 */
	static Set<Object> of(Object root) {
		Set<Object> parts = Collections.newSetFromMap(new IdentityHashMap<>());
		collect(root, parts);
		return parts;
	}

	private static void collect(Object value, Set<Object> parts) {
		if (isPart(value) && parts.add(value)) {
			valuesOf(value).forEach((each) -> collect(each, parts));
		}
	}

	/**
	 * Return the values in the fields of a part, with elements in place of collections.
	 */
	static List<Object> valuesOf(Object part) {
		List<Object> found = new ArrayList<>();
		ReflectionUtils.doWithFields(part.getClass(), (field) -> {
			Object value = field.get(part);
			Stream<?> values = (value instanceof Collection<?> collection && isLocal(value)) ? collection.stream()
					: Stream.ofNullable(value);
			values.filter(Objects::nonNull).forEach(found::add);
		}, (field) -> !Modifier.isStatic(field.getModifiers())
				&& (field.trySetAccessible() || field.getType() == RedisCacheWriter.class));
		return found;
	}

	/**
	 * Return whether a collection or map is one of the JDK, and so is safe to iterate.
	 * Those of other cache providers may be remote.
	 */
	static boolean isLocal(Object collection) {
		return collection.getClass().getName().startsWith("java.");
	}

}

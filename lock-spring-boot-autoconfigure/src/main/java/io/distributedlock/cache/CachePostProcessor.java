package io.distributedlock.cache;

import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.engine.LockTemplate;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheResolver;
import org.springframework.core.Ordered;
import org.springframework.core.PriorityOrdered;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

/**
 * Connects all locks and all Redis caches of an application, so that a cache write under
 * a lock is complete before the next holder enters. The beans keep their types and
 * settings.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class CachePostProcessor implements BeanPostProcessor, PriorityOrdered, AopInfrastructureBean {

	private final CacheWrites writes = new CacheWrites(Duration.ofSeconds(5));

	@Override
	public Object postProcessBeforeInitialization(Object bean, String beanName) {
		if (bean instanceof LockTemplate template) {
			template.setPendingWrites(this.writes);
		}
		return bean;
	}

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (isPartOfCache(bean)) {
			try {
				trackWriters(bean, Collections.newSetFromMap(new IdentityHashMap<>()));
			}
			catch (ReflectiveOperationException | RuntimeException ex) {
				throw new IllegalStateException(
						("Locks cannot wait for the cache writes of bean '%s', so a holder could read an old value. "
								+ "Create each RedisCacheWriter with immediateWrites(), and set "
								+ "'distributed-lock.cache.await-writes' to false.")
							.formatted(beanName),
						ex);
			}
		}
		// The product of a FactoryBean gets only this callback, not the one before
		// initialization
		return postProcessBeforeInitialization(bean, beanName);
	}

	private static boolean isPartOfCache(@Nullable Object value) {
		return value instanceof CacheManager || value instanceof Cache || value instanceof RedisCacheWriter
				|| value instanceof CacheResolver;
	}

	/**
	 * Find the writers in the fields of a part. Managers have no public accessor for
	 * them, and the parts inside composites and decorators are often not beans.
	 */
	private void trackWriters(Object part, Set<Object> seen) throws ReflectiveOperationException {
		if (!seen.add(part)) {
			return;
		}
		if (part.getClass().getName().equals(WriteTracker.WRITER)) {
			WriteTracker.install(part, this.writes);
			return;
		}
		Assert.state(
				!(part instanceof RedisCacheManager)
						|| ReflectionUtils.findField(RedisCacheManager.class, null, RedisCacheWriter.class) != null,
				"The writer of a RedisCacheManager is not accessible");
		for (Object each : partsOf(part)) {
			trackWriters(each, seen);
		}
	}

	private static List<Object> partsOf(Object part) {
		List<Object> parts = new ArrayList<>();
		ReflectionUtils.doWithFields(part.getClass(), (field) -> {
			Object value = field.get(part);
			Stream<?> values = (value instanceof Collection<?> collection && isLocal(value)) ? collection.stream()
					: Stream.ofNullable(value);
			values.filter(CachePostProcessor::isPartOfCache).forEach(parts::add);
		}, (field) -> !Modifier.isStatic(field.getModifiers())
				&& (field.trySetAccessible() || field.getType() == RedisCacheWriter.class));
		return parts;
	}

	/**
	 * Return whether a collection is one of the JDK, and so is safe to iterate. The
	 * collections of other cache providers may be remote.
	 */
	private static boolean isLocal(Object collection) {
		return collection.getClass().getName().startsWith("java.");
	}

	@Override
	public int getOrder() {
		return Ordered.HIGHEST_PRECEDENCE;
	}

}

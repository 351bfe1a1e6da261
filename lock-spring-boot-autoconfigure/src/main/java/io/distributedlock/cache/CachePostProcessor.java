package io.distributedlock.cache;

import java.time.Duration;

import io.distributedlock.InternalApi;
import io.distributedlock.engine.LockTemplate;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.config.BeanPostProcessor;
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
		if (CacheParts.isPart(bean)) {
			try {
				trackWriters(bean);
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

	private void trackWriters(Object bean) throws ReflectiveOperationException {
		for (Object part : CacheParts.of(bean)) {
			Assert.state(
					!(part instanceof RedisCacheManager)
							|| ReflectionUtils.findField(RedisCacheManager.class, null, RedisCacheWriter.class) != null,
					"The writer of a RedisCacheManager is not accessible");
			if (part.getClass().getName().equals(WriteTracker.WRITER)) {
				WriteTracker.install(part, this.writes);
			}
		}
	}

	@Override
	public int getOrder() {
		return Ordered.HIGHEST_PRECEDENCE;
	}

}

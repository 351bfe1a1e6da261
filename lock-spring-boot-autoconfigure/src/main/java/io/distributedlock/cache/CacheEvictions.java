package io.distributedlock.cache;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.interceptor.AdviceChain;

import org.springframework.aop.Advisor;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.BeanFactoryCacheOperationSourceAdvisor;
import org.springframework.cache.interceptor.CacheEvictOperation;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.cache.interceptor.SimpleCacheResolver;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the methods that clear a cache with {@code @CacheEvict(allEntries = true)}. It
 * knows only the caches of the default manager, because a resolver chooses at each call.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class CacheEvictions {

	private CacheEvictions() {
	}

	/**
	 * Find the methods of a bean that clear certain caches. This creates the caches that
	 * the bean clears, so call it only if some cache of the application may count.
	 * @param bean any bean, once all singletons exist
	 * @param caches selects the caches that count
	 * @return the names of the methods
	 */
	public static List<String> methodsThatClear(Object bean, Predicate<Cache> caches) {
		List<String> methods = new ArrayList<>();
		for (CacheInterceptor caching : interceptorsOf(bean)) {
			Class<?> type = AopProxyUtils.ultimateTargetClass(bean);
			for (Method method : ReflectionUtils.getUniqueDeclaredMethods(type,
					ReflectionUtils.USER_DECLARED_METHODS)) {
				if (clearedCaches(caching, method, type).anyMatch(caches)) {
					methods.add(ClassUtils.getQualifiedMethodName(method));
				}
			}
		}
		return methods;
	}

	private static List<CacheInterceptor> interceptorsOf(Object bean) {
		List<CacheInterceptor> interceptors = new ArrayList<>();
		for (Advisor advisor : AdviceChain.advisorsOf(bean)) {
			if (advisor instanceof BeanFactoryCacheOperationSourceAdvisor
					&& advisor.getAdvice() instanceof CacheInterceptor caching) {
				interceptors.add(caching);
			}
		}
		return interceptors;
	}

	private static Stream<Cache> clearedCaches(CacheInterceptor caching, Method method, Class<?> type) {
		if (caching.getCacheResolver() == null) {
			// The interceptor finds its manager in this callback, and its turn may come
			// later
			caching.afterSingletonsInstantiated();
		}
		CacheOperationSource source = caching.getCacheOperationSource();
		Collection<CacheOperation> operations = (source != null) ? source.getCacheOperations(method, type) : null;
		if (operations == null || !(caching.getCacheResolver() instanceof SimpleCacheResolver resolver)) {
			return Stream.empty();
		}
		return operations.stream()
			.filter((each) -> each instanceof CacheEvictOperation evict && evict.isCacheWide())
			.filter((each) -> each.getCacheManager().isEmpty() && each.getCacheResolver().isEmpty())
			.flatMap((each) -> each.getCacheNames().stream())
			.flatMap((name) -> Stream.ofNullable(resolver.getCacheManager().getCache(name)));
	}

}

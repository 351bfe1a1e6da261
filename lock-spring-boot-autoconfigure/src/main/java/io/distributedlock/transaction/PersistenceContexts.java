package io.distributedlock.transaction;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.BeansException;
import org.springframework.beans.NotReadablePropertyException;
import org.springframework.beans.PropertyAccessorFactory;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The persistence contexts of JPA and Hibernate that are bound to the current thread.
 * Uses types by their names, as both libraries may be missing.
 */
final class PersistenceContexts {

	private static final Log logger = LogFactory.getLog(PersistenceContexts.class);

	private static final @Nullable Class<?> HOLDER = holderType();

	private PersistenceContexts() {
	}

	private static @Nullable Class<?> holderType() {
		String name = "org.springframework.orm.jpa.EntityManagerHolder";
		ClassLoader classLoader = PersistenceContexts.class.getClassLoader();
		return ClassUtils.isPresent(name, classLoader) ? ClassUtils.resolveClassName(name, classLoader) : null;
	}

	/**
	 * Return whether the thread has a persistence context with entities that JPA would
	 * return again unchanged. If the provider does not say, this is assumed.
	 */
	static boolean haveEntities(Map<Object, Object> resources) {
		return HOLDER != null && resources.values()
			.stream()
			.anyMatch((resource) -> HOLDER.isInstance(resource) && hasEntities(resource));
	}

	private static boolean hasEntities(Object holder) {
		try {
			return !Integer.valueOf(0).equals(property("statistics.entityCount", entityManager(holder)));
		}
		catch (NotReadablePropertyException ex) {
			return true;
		}
		catch (BeansException | IllegalStateException ex) {
			// A stateless session has no entity manager
			return false;
		}
	}

	/**
	 * Return the connections without auto-commit that Hibernate holds for the persistence
	 * contexts of the thread. Outside a transaction, the first query begins one on them,
	 * and the next transaction of the thread continues it.
	 */
	static List<Connection> connectionsWithoutAutoCommit(Map<Object, Object> resources) {
		return (HOLDER != null) ? resources.values()
			.stream()
			.filter(HOLDER::isInstance)
			.map(PersistenceContexts::connectionWithoutAutoCommit)
			.filter(Objects::nonNull)
			.toList() : List.of();
	}

	private static @Nullable Connection connectionWithoutAutoCommit(Object holder) {
		try {
			Object logical = property("delegate.jdbcCoordinator.logicalConnection", entityManager(holder));
			if (logical != null && Boolean.TRUE.equals(property("physicallyConnected", logical))
					&& invoke("getPhysicalConnection", logical) instanceof Connection connection
					&& !connection.getAutoCommit()) {
				return connection;
			}
		}
		catch (BeansException | IllegalStateException | SQLException ex) {
			logger.debug("The connection of a persistence context is not known", ex);
		}
		return null;
	}

	private static Object entityManager(Object holder) {
		return Objects.requireNonNull(invoke("getEntityManager", holder));
	}

	private static @Nullable Object property(String path, Object target) {
		return PropertyAccessorFactory.forBeanPropertyAccess(target).getPropertyValue(path);
	}

	/**
	 * Call a getter that Spring does not recognize, because its result can be closed.
	 */
	private static @Nullable Object invoke(String getter, Object target) {
		Method method = ReflectionUtils.findMethod(target.getClass(), getter);
		if (method == null) {
			throw new IllegalStateException("%s has no %s()".formatted(target.getClass().getName(), getter));
		}
		return ReflectionUtils.invokeMethod(method, target);
	}

	/**
	 * Proceed as if the thread had no persistence context, so that the call opens its
	 * own.
	 */
	static @Nullable Object proceedWithout(MethodInvocation invocation) throws Throwable {
		Map<Object, Object> bound = new HashMap<>(TransactionSynchronizationManager.getResourceMap());
		bound.values().removeIf((resource) -> HOLDER == null || !HOLDER.isInstance(resource));
		bound.keySet().forEach(TransactionSynchronizationManager::unbindResource);
		try {
			return invocation.proceed();
		}
		finally {
			bound.forEach(TransactionSynchronizationManager::bindResource);
		}
	}

}

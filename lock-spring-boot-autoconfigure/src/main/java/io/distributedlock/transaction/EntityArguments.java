package io.distributedlock.transaction;

import java.util.List;
import java.util.Map;
import java.util.Optional;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.metamodel.Metamodel;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.ConcurrentReferenceHashMap;

/**
 * Recognizes detached entities among the arguments of locked methods, without a query.
 */
final class EntityArguments {

	private final Map<Class<?>, Optional<Mapping>> mappings = new ConcurrentReferenceHashMap<>();

	private final BeanFactory beans;

	EntityArguments(BeanFactory beans) {
		this.beans = beans;
	}

	/**
	 * Return the type of an entity that has an id but is in none of the given contexts,
	 * or null for any other argument.
	 */
	@Nullable Class<?> detachedType(Object argument, List<EntityManager> entityManagers) {
		Optional<Mapping> known = this.mappings.get(argument.getClass());
		if (known == null) {
			// The lookup may create beans, so it must not run inside the map's lock
			known = findMapping(argument.getClass());
			this.mappings.put(argument.getClass(), known);
		}
		Mapping mapping = known.orElse(null);
		if (mapping == null || entityManagers.stream()
			.anyMatch((each) -> maps(each.getMetamodel(), mapping.type()) && each.contains(argument))) {
			return null;
		}
		Object id = mapping.factory().getPersistenceUnitUtil().getIdentifier(argument);
		return (id == null || (id instanceof Number number && number.longValue() == 0)) ? null : mapping.type();
	}

	private Optional<Mapping> findMapping(Class<?> type) {
		if (!type.isAnnotationPresent(Entity.class)) {
			// A proxy is a subclass of its entity
			return Optional.ofNullable(type.getSuperclass())
				.filter((parent) -> type.getName().contains("$HibernateProxy"))
				.flatMap(this::findMapping);
		}
		return this.beans.getBeanProvider(EntityManagerFactory.class)
			.stream()
			.filter((factory) -> maps(factory.getMetamodel(), type))
			.findFirst()
			.map((factory) -> new Mapping(type, factory));
	}

	private static boolean maps(Metamodel metamodel, Class<?> type) {
		return metamodel.getEntities().stream().anyMatch((entity) -> entity.getJavaType() == type);
	}

	private record Mapping(Class<?> type, EntityManagerFactory factory) {
	}

}

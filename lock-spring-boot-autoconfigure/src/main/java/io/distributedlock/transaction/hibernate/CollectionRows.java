package io.distributedlock.transaction.hibernate;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

import org.springframework.util.ObjectUtils;

/**
 * The rows of a collection, comparable across sessions.
 *
 * @param counts how often each row occurs
 */
record CollectionRows(Map<Row, Integer> counts) {

	/**
	 * Return the rows of one of Hibernate's snapshots, which is a map, a list or an
	 * array.
	 */
	@SuppressWarnings("removal")
	static CollectionRows of(@Nullable Object snapshot, CollectionPersister persister, Type elementType,
			SessionFactoryImplementor factory) {
		ModelPart mapping = persister.getAttributeMapping().getElementDescriptor();
		Map<Row, Integer> counts = new HashMap<>();
		if (snapshot instanceof Map<?, ?> map) {
			map.forEach((key, element) -> counts
				.merge(new Row(persister.hasIndex() ? new Value(key, persister.getIndexType(), null, factory) : null,
						new Value(element, elementType, mapping, factory)), 1, Integer::sum));
			return new CollectionRows(counts);
		}
		int position = 0;
		for (Object element : (snapshot instanceof Collection<?> list) ? list
				: Arrays.asList(ObjectUtils.toObjectArray(snapshot))) {
			counts.merge(
					new Row(persister.hasIndex() ? position : null, new Value(element, elementType, mapping, factory)),
					1, Integer::sum);
			position++;
		}
		return new CollectionRows(counts);
	}

	int size() {
		return this.counts.values().stream().mapToInt(Integer::intValue).sum();
	}

	CollectionRows without(CollectionRows others) {
		Map<Row, Integer> rest = new HashMap<>();
		this.counts.forEach((row, count) -> {
			int left = count - others.counts.getOrDefault(row, 0);
			if (left > 0) {
				rest.put(row, left);
			}
		});
		return new CollectionRows(rest);
	}

	/**
	 * Return whether the database has these rows, perhaps in the form of their columns.
	 * @param only whether it must have no others
	 */
	boolean areIn(CollectionRows stored, boolean only, StoredForm form) {
		Set<Row> unmatched = stored.without(this).counts.keySet();
		return (!only || size() == stored.size()) && without(stored).counts.keySet()
			.stream()
			.allMatch((row) -> unmatched.stream()
				.anyMatch((other) -> Objects.equals(row.index, other.index)
						&& row.element.isStoredAs(other.element, form)));
	}

	/**
	 * One row of a collection.
	 *
	 * @param index its position or key, if the table has one
	 * @param element its element
	 */
	record Row(@Nullable Object index, Value element) {
	}

}

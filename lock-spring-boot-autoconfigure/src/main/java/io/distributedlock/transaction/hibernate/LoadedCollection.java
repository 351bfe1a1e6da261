package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

import org.hibernate.Hibernate;
import org.hibernate.collection.spi.AbstractPersistentCollection;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.collection.spi.PersistentIdentifierBag;
import org.hibernate.engine.spi.CollectionEntry;
import org.hibernate.engine.spi.CollectionKey;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

/**
 * A collection of a managed entity whose elements are in memory.
 */
final class LoadedCollection {

	private final SessionImplementor session;

	private final CollectionType type;

	private final PersistentCollection<?> collection;

	private final CollectionEntry entry;

	private final CollectionPersister persister;

	/**
	 * Has the elements from before a reload that brought others.
	 */
	private @Nullable PersistentCollection<?> former;

	private @Nullable CollectionRows reloadedRows;

	LoadedCollection(SessionImplementor session, CollectionType type, PersistentCollection<?> collection,
			CollectionEntry entry) {
		this.session = session;
		this.type = type;
		this.collection = collection;
		this.entry = entry;
		this.persister = Objects.requireNonNull(entry.getLoadedPersister());
	}

	static CollectionKey key(CollectionEntry entry) {
		return new CollectionKey(Objects.requireNonNull(entry.getLoadedPersister()),
				Objects.requireNonNull(entry.getLoadedKey()));
	}

	boolean isChanged() {
		boolean changesUnnoticed = this.collection.isDirectlyAccessible()
				|| this.type.getElementType(this.session.getFactory()).isMutable();
		return this.collection.isDirty() || (changesUnnoticed && this.collection.getStoredSnapshot() != null
				&& !this.collection.equalsSnapshot(this.persister));
	}

	CollectionType type() {
		return this.type;
	}

	String role() {
		return this.persister.getRole();
	}

	boolean isInverse() {
		return this.persister.isInverse();
	}

	/**
	 * Return the loaded entities of a one-to-many collection.
	 */
	Stream<Object> children() {
		Stream.Builder<Object> children = Stream.builder();
		if (this.persister.isOneToMany()) {
			this.collection.entries(this.persister).forEachRemaining((each) -> {
				Object element = this.collection.getElement(each);
				if (element != null && Hibernate.isInitialized(element)) {
					children.add(Hibernate.unproxy(element));
				}
			});
		}
		return children.build();
	}

	/**
	 * Return the rows as they were read or last flushed.
	 */
	CollectionRows storedRows() {
		Object snapshot = this.collection.getStoredSnapshot();
		return (snapshot != null) ? rows(snapshot) : currentRows();
	}

	CollectionRows currentRows() {
		return rows(this.collection.getSnapshot(this.persister));
	}

	private CollectionRows rows(Object snapshot) {
		return CollectionRows.of(snapshot, this.persister, elementType(), this.session.getFactory());
	}

	private Type elementType() {
		return this.type.getElementType(this.session.getFactory());
	}

	/**
	 * Return the pending write, if it overwrites or deletes any rows.
	 * @param replaced whether the owner has another collection now
	 */
	List<CollectionWrite> writes(boolean replaced) {
		if (isInverse()) {
			return List.of();
		}
		if (replaced || this.collection.needsRecreate(this.persister) || this.collection.empty()) {
			return List.of(new CollectionWrite(this.type, storedRows(), true));
		}
		CollectionRows overwritten = storedRows().without(currentRows());
		// To remove a link that is gone undoes nothing
		return (overwritten.size() == 0 || (elementType().isEntityType() && !this.persister.hasIndex())) ? List.of()
				: List.of(new CollectionWrite(this.type, overwritten, false));
	}

	/**
	 * Read the elements again, with one query. The collection keeps its identity, as the
	 * caller may have a reference to it.
	 */
	void reload() {
		PersistentCollection<?> current = loadCopy();
		if (!content(current).equals(content(this.collection))) {
			swapElements(current);
			this.former = current;
			this.reloadedRows = storedRows();
		}
	}

	boolean wasReplaced() {
		return this.former != null;
	}

	/**
	 * Undo the reload, unless the collection has been changed or returned since.
	 * @param always false to do so only if the reload did nothing but add elements, which
	 * the caller's query may have left out on purpose
	 * @return whether it was undone
	 */
	boolean restore(boolean always, Predicate<Object> returned) {
		PersistentCollection<?> earlier = this.former;
		if (earlier == null || isArray() || returned.test(this.collection) || isChanged()
				|| !storedRows().equals(this.reloadedRows)
				|| !(always || rows(earlier.getSnapshot(this.persister)).without(storedRows()).size() == 0)) {
			return false;
		}
		swapElements(earlier);
		rehash();
		return true;
	}

	/**
	 * Repair a set that no longer finds one of its entities. Their hash codes and order
	 * may depend on attributes that were reloaded.
	 */
	@SuppressWarnings("unchecked")
	void rehash() {
		if (this.collection instanceof Set<?> set && elementType().isEntityType()
				&& !set.stream().allMatch(set::contains)) {
			Set<Object> repaired = (Set<Object>) this.type.instantiate(set.size());
			repaired.addAll(new ArrayList<>(set));
			// Two elements may be equal until the other is reloaded, too
			if (repaired.size() == set.size()) {
				swapElements(this.type.wrap(this.session, repaired));
			}
		}
	}

	boolean isArray() {
		return this.persister.isArray();
	}

	/**
	 * Hibernate fills a collection only once, so a new one takes its place for the query.
	 */
	private PersistentCollection<?> loadCopy() {
		PersistenceContext context = this.session.getPersistenceContextInternal();
		CollectionKey key = key(this.entry);
		PersistentCollection<?> copy = this.type.instantiate(this.session, this.persister, key.getKey());
		copy.setOwner(this.collection.getOwner());
		context.removeCollectionByKey(key);
		context.addUninitializedCollection(this.persister, copy, key.getKey());
		try {
			copy.forceInitialization();
			return copy;
		}
		finally {
			context.getBatchFetchQueue().removeBatchLoadableCollection(context.removeCollectionEntry(copy));
			context.addCollectionByKey(key, this.collection);
			copy.unsetSession(this.session);
		}
	}

	/**
	 * Swap the collection inside Hibernate's wrapper. Clearing and refilling it would
	 * break a caller that takes a lock for each of its elements.
	 */
	private void swapElements(PersistentCollection<?> other) {
		PersistenceContext context = this.session.getPersistenceContextInternal();
		Map<Row, Integer> expected = content(other);
		if (isArray()) {
			context.removeCollectionHolder(this.collection.getValue());
		}
		ReflectionUtils.doWithFields(other.getClass(), (field) -> {
			ReflectionUtils.makeAccessible(field);
			Object own = field.get(this.collection);
			field.set(this.collection, field.get(other));
			field.set(other, own);
		}, (field) -> field.getDeclaringClass() != AbstractPersistentCollection.class
				&& ReflectionUtils.COPYABLE_FIELDS.matches(field));
		Assert.state(expected.equals(content(this.collection)),
				() -> "The elements of %s cannot be replaced".formatted(role()));
		if (isArray()) {
			context.addCollectionHolder(this.collection);
		}
		this.entry.postInitialize(this.collection, this.session);
	}

	/**
	 * Count the rows of a collection. Their order matters only if it is mapped.
	 */
	private Map<Row, Integer> content(PersistentCollection<?> source) {
		Type elementType = this.type.getElementType(this.session.getFactory());
		boolean ordered = this.persister.hasOrdering() || this.persister.hasManyToManyOrdering();
		Map<Row, Integer> rows = new HashMap<>();
		Iterator<?> entries = source.entries(this.persister);
		for (int i = 0; entries.hasNext(); i++) {
			Object each = entries.next();
			Object index = this.persister.hasIndex() ? source.getIndex(each, i, this.persister)
					: (source instanceof PersistentIdentifierBag<?>) ? source.getIdentifier(each, i) : null;
			rows.merge(
					new Row(ordered ? i : 0, index,
							new Value(source.getElement(each), elementType, this.session.getFactory())),
					1, Integer::sum);
		}
		return rows;
	}

	private record Row(int position, @Nullable Object index, Value element) {
	}

}

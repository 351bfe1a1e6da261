package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/**
 * A copy of the state of an entity or a value, which shows whether it has changed since
 * the last comparison. Each lock compares all entities, so only what has changed is
 * copied again.
 */
final class Fingerprint {

	private final List<@Nullable Object> parts = new ArrayList<>();

	private final SessionImplementor session;

	private int position;

	private boolean differs;

	Fingerprint(SessionImplementor session) {
		this.session = session;
	}

	/**
	 * Copy the attributes of an entity that a flush can write, and return whether they
	 * have changed since the last call.
	 */
	boolean update(EntityPersister type, Object entity) {
		this.position = 0;
		this.differs = false;
		Object[] values = type.getValues(entity);
		Type[] types = type.getPropertyTypes();
		boolean[] updatable = type.getPropertyUpdateability();
		for (int i = 0; i < values.length; i++) {
			if (updatable[i] || types[i].isCollectionType()) {
				add(types[i], values[i]);
			}
		}
		return this.differs;
	}

	/**
	 * Copy a value, and return whether it has changed since the last call.
	 */
	boolean updateValue(Type type, Object value) {
		this.position = 0;
		this.differs = false;
		add(type, value);
		return this.differs;
	}

	private void add(Type type, @Nullable Object value) {
		int index = next();
		Object known = this.parts.get(index);
		if (value == null || !Value.isKnown(value)) {
			set(index, value, known != value);
		}
		else if (type instanceof ComponentType component) {
			set(index, value.getClass(), known != value.getClass());
			for (int i = 0; i < component.getSubtypes().length; i++) {
				add(component.getSubtypes()[i], component.getPropertyValue(value, i));
			}
		}
		else if (type instanceof CollectionType collectionType) {
			set(index, value, known != value);
			// Loading a collection must not count as a change, so its rows are recorded
			// only if it has unflushed writes
			LoadedCollection loaded = LoadedCollection.of(this.session, collectionType, value);
			Object rows = (loaded != null && loaded.hasWrites()) ? loaded.fingerprint() : null;
			int rowsIndex = next();
			set(rowsIndex, rows, !Objects.equals(rows, this.parts.get(rowsIndex)));
		}
		else if (known != value && (type.isAssociationType() || !type.isMutable())) {
			set(index, value, type.isAssociationType() || !value.equals(known));
		}
		else if (known != value) {
			Value current = new Value(value, type, null, this.session.getFactory());
			if (!(known instanceof Copy copy && copy.matches(current))) {
				Copy copy = new Copy(type, type.deepCopy(value, current.factory()), current.column());
				// A value that differs even from its fresh copy does not count as
				// changed. A converter that encrypts makes the same value look new each
				// time.
				set(index, copy, !(known instanceof Copy) || copy.matches(current));
			}
		}
	}

	private int next() {
		if (this.position == this.parts.size()) {
			this.parts.add(this);
		}
		return this.position++;
	}

	private void set(int index, @Nullable Object part, boolean changed) {
		if (changed) {
			this.parts.set(index, part);
			this.differs = true;
		}
	}

	private record Copy(Type type, @Nullable Object value, @Nullable Object column) {

		boolean matches(Value other) {
			return this.type.equals(other.type()) && (this.type.isEqual(this.value, other.value(), other.factory())
					|| (other.type() instanceof BasicType<?> && Objects.deepEquals(this.column, other.column())));
		}

	}

}

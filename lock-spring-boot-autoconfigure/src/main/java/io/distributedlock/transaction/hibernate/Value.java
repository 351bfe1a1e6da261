package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BiPredicate;

import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.property.access.internal.PropertyAccessStrategyBackRefImpl;
import org.hibernate.type.BasicType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;
import org.hibernate.type.descriptor.java.spi.FormatMapperBasedJavaType;
import org.jspecify.annotations.Nullable;

/**
 * The value of an attribute or an element. Compares by what is stored, and without a
 * query: entities and embeddables need not define equality.
 *
 * @param value the value
 * @param type its mapping
 * @param factory the factory of that mapping
 */
record Value(@Nullable Object value, Type type, SessionFactoryImplementor factory) {

	/**
	 * Return whether a row has this value, which the database may have rounded when the
	 * application wrote it.
	 */
	boolean isStoredAs(Value stored) {
		return matches(stored,
				(mine, theirs) -> mine.isEqualPart(theirs) || (mine.type instanceof BasicType<?> basic
						&& Rounding.explains((mine.value != null) ? column(basic, mine.value) : null,
								(theirs.value != null) ? column(basic, theirs.value) : null)));
	}

	/**
	 * Return a copy that equals a later copy unless the value has changed in between.
	 */
	List<Object> copy() {
		List<Object> parts = new ArrayList<>();
		if (this.type instanceof ComponentType component && isKnown()) {
			for (int i = 0; i < component.getSubtypes().length; i++) {
				parts.addAll(part(component, i).copy());
			}
		}
		else if (this.type.isAssociationType() || this.value == null || !isKnown()) {
			parts.add(new Identity(this.value));
		}
		else {
			parts.add(new Value(this.type.deepCopy(this.value, this.factory), this.type, this.factory));
		}
		return parts;
	}

	private boolean isKnown() {
		return this.value != LazyPropertyInitializer.UNFETCHED_PROPERTY
				&& this.value != PropertyAccessStrategyBackRefImpl.UNKNOWN;
	}

	private Value part(ComponentType component, int index) {
		return new Value((this.value != null) ? component.getPropertyValue(this.value, index) : null,
				component.getSubtypes()[index], this.factory);
	}

	private boolean matches(Value other, BiPredicate<Value, Value> parts) {
		// Collections have rows of their own, and @Any compares only within a session
		if (this.value == other.value || !isKnown() || !other.isKnown() || this.type.isCollectionType()
				|| this.type.isAnyType()) {
			return true;
		}
		if (!(this.type instanceof ComponentType component)) {
			return parts.test(this, other);
		}
		for (int i = 0; i < component.getSubtypes().length; i++) {
			if (!part(component, i).matches(other.part(component, i), parts)) {
				return false;
			}
		}
		return this.value == null || other.value == null || this.value.getClass() == other.value.getClass();
	}

	private boolean isEqualPart(Value other) {
		return this.value != null && other.value != null
				&& (this.type.isEqual(this.value, other.value, this.factory) || (this.type instanceof BasicType<?> basic
						&& Objects.deepEquals(column(basic, this.value), column(basic, other.value))));
	}

	/**
	 * Return a value as it is stored. The class of a converted or JSON attribute often
	 * has no {@code equals}, and would always count as changed.
	 */
	@SuppressWarnings("unchecked")
	private static <T> @Nullable Object column(BasicType<T> type, Object value) {
		return (type.getJavaTypeDescriptor() instanceof FormatMapperBasedJavaType<T> format)
				? format.toString((T) value) : type.convertToRelationalValue(value);
	}

	@Override
	public boolean equals(@Nullable Object other) {
		return other instanceof Value that && matches(that, Value::isEqualPart);
	}

	@Override
	public int hashCode() {
		if (this.type instanceof ComponentType component && isKnown()) {
			int hash = 0;
			for (int i = 0; i < component.getSubtypes().length; i++) {
				hash = 31 * hash + part(component, i).hashCode();
			}
			return hash;
		}
		// A mutable value may be equal by its column alone
		return (this.value == null || !isKnown() || this.type.isCollectionType() || this.type.isAnyType()
				|| this.type.isMutable()) ? 0 : this.type.getHashCode(this.value, this.factory);
	}

	private record Identity(@Nullable Object value) {

		@Override
		public boolean equals(@Nullable Object other) {
			return other instanceof Identity that && this.value == that.value;
		}

		@Override
		public int hashCode() {
			return System.identityHashCode(this.value);
		}

	}

}

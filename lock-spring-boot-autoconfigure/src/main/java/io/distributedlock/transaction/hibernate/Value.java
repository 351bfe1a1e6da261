package io.distributedlock.transaction.hibernate;

import java.util.Objects;
import java.util.function.BiPredicate;

import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.metamodel.mapping.EmbeddableMappingType;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.property.access.internal.PropertyAccessStrategyBackRefImpl;
import org.hibernate.type.BasicType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.EntityType;
import org.hibernate.type.Type;
import org.hibernate.type.descriptor.java.spi.FormatMapperBasedJavaType;
import org.jspecify.annotations.Nullable;

/**
 * The value of an attribute or an element. Compares by what is stored, and without a
 * query: entities and embeddables need not define equality.
 *
 * @param value the value
 * @param type its type
 * @param mapping leads to its columns, if they are needed and it has any
 * @param factory the factory of that type
 */
record Value(@Nullable Object value, Type type, @Nullable ModelPart mapping, SessionFactoryImplementor factory) {

	/**
	 * Return whether an object is a value, and not one of Hibernate's placeholders.
	 */
	static boolean isKnown(@Nullable Object value) {
		return value != LazyPropertyInitializer.UNFETCHED_PROPERTY
				&& value != PropertyAccessStrategyBackRefImpl.UNKNOWN;
	}

	/**
	 * Return whether a row has this value, perhaps in the form of its column.
	 */
	boolean isStoredAs(Value stored, StoredForm form) {
		return matches(stored, (mine, theirs) -> mine.isEqualPart(theirs) || form.explains(mine, theirs));
	}

	private Value part(ComponentType component, int index) {
		EmbeddableMappingType parts = (this.mapping instanceof EmbeddableValuedModelPart embeddable)
				? embeddable.getEmbeddableTypeDescriptor() : null;
		return new Value((this.value != null) ? component.getPropertyValue(this.value, index) : null,
				component.getSubtypes()[index],
				(parts != null && parts.getAggregateMapping() == null) ? parts.getAttributeMapping(index) : null,
				this.factory);
	}

	private boolean matches(Value other, BiPredicate<Value, Value> parts) {
		// Collections are not compared here, because they have rows of their own
		if (this.value == other.value || !isKnown(this.value) || !isKnown(other.value)
				|| this.type.isCollectionType()) {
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
		return this.value != null && other.value != null && !this.type.isAnyType()
				&& (this.type.isEqual(this.value, other.value, this.factory)
						|| (this.type instanceof BasicType<?> && Objects.deepEquals(column(), other.column())));
	}

	/**
	 * Return the value as it is sent to the database. The class of a converted or JSON
	 * attribute often has no {@code equals}, and would always count as changed.
	 */
	@SuppressWarnings("unchecked")
	@Nullable Object column() {
		if (this.value == null || !(this.type instanceof BasicType<?> basic)) {
			return this.value;
		}
		return (basic.getJavaTypeDescriptor() instanceof FormatMapperBasedJavaType<?> format)
				? ((FormatMapperBasedJavaType<Object>) format).toString(this.value)
				: basic.convertToRelationalValue(this.value);
	}

	@Override
	public boolean equals(@Nullable Object other) {
		// Values of @Any count as equal, because comparing them needs a session
		return other instanceof Value that
				&& matches(that, (mine, theirs) -> mine.type.isAnyType() || mine.isEqualPart(theirs));
	}

	@Override
	public int hashCode() {
		if (this.type instanceof ComponentType component && isKnown(this.value)) {
			int hash = 0;
			for (int i = 0; i < component.getSubtypes().length; i++) {
				hash = 31 * hash + part(component, i).hashCode();
			}
			return hash;
		}
		// A mutable value has a constant hash code, because it may equal another by its
		// column alone
		return (this.value == null || !isKnown(this.value) || this.type.isCollectionType() || this.type.isAnyType()
				|| this.type.isMutable() || lacksId(this.value)) ? 0 : this.type.getHashCode(this.value, this.factory);
	}

	private boolean lacksId(Object candidate) {
		return this.type instanceof EntityType association && this.factory.getMappingMetamodel()
			.getEntityDescriptor(association.getAssociatedEntityName())
			.getIdentifierMapping()
			.getIdentifier(candidate) == null;
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.jspecify.annotations.Nullable;

/**
 * The reloads of a named entity that ran before its transaction could set a tenant. Such
 * a read proves nothing about what the transaction will see: it may have found the row of
 * the default schema. So a {@code find} in a transaction reloads the entity again, and
 * the guard checks a write of the values that these reloads have brought.
 * <p>
 * The guard leaves the other values alone. The entity does not simply count as old,
 * because the locked code's own bulk updates would then fail its write.
 */
final class UnconfirmedReload {

	/**
	 * For each attribute that has got another value, the entity as it was before.
	 */
	private final Map<Integer, LoadedEntity> changed = new HashMap<>();

	private final LockedCode code;

	UnconfirmedReload(LockedCode code) {
		this.code = code;
	}

	/**
	 * Return the code for which the first of these reloads ran.
	 */
	LockedCode code() {
		return this.code;
	}

	void add(LoadedEntity before, LoadedEntity after) {
		before.writtenAttributes(null)
			.filter((attribute) -> before.differsFrom(after, attribute))
			.forEach((attribute) -> this.changed.putIfAbsent(attribute, before));
	}

	/**
	 * Return the attributes of a write whose values have come from these reloads.
	 * @param state the new values if only changed columns are written, or else null
	 */
	List<Integer> attributesOf(LoadedEntity entity, @Nullable Object @Nullable [] state) {
		return entity.writtenAttributes(state).filter(this.changed::containsKey).boxed().toList();
	}

	/**
	 * Return whether the row still has the value of an attribute from before the reloads.
	 */
	boolean hasFormerValue(LoadedEntity row, int attribute) {
		LoadedEntity before = this.changed.get(attribute);
		return before != null && !before.differsFrom(row, attribute);
	}

	/**
	 * Note that a transaction has written some attributes.
	 * @return whether no value of these reloads is left
	 */
	boolean confirm(List<Integer> attributes) {
		attributes.forEach(this.changed::remove);
		return this.changed.isEmpty();
	}

}

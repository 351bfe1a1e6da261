package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

import org.hibernate.engine.spi.SessionImplementor;
import org.jspecify.annotations.Nullable;

import org.springframework.util.function.SingletonSupplier;

/**
 * The reloads of a named entity that ran before its transaction could set a tenant. Such
 * a read proves nothing about what the transaction will see: it may have found the row of
 * the default schema. So a {@code find} in a transaction reloads the entity again, and
 * the guard checks a write of the values that these reloads have brought.
 * <p>
 * The entity does not simply count as old. In an application without tenants, the guard
 * would then fail correct writes that follow a bulk update or a trigger.
 */
final class UnconfirmedReload {

	private final Map<Integer, Change> changes = new HashMap<>();

	private final SessionImplementor session;

	private final LockedCode code;

	UnconfirmedReload(SessionImplementor session, LockedCode code) {
		this.session = session;
		this.code = code;
	}

	/**
	 * Return the code for which the first of these reloads ran.
	 */
	LockedCode code() {
		return this.code;
	}

	void add(LoadedEntity before, LoadedEntity after) {
		Supplier<String> schema = SingletonSupplier.of(this::schema)::obtain;
		before.writtenAttributes(null)
			.filter((attribute) -> before.differsFrom(after, attribute))
			.forEach((attribute) -> this.changes.merge(attribute, new Change(before, schema.get()),
					(first, latest) -> new Change(first.before(), latest.schema())));
	}

	/**
	 * Return the attributes of a write whose values have come from these reloads.
	 * @param state the new values if only changed columns are written, or else null
	 */
	List<Integer> attributesOf(LoadedEntity entity, @Nullable Object @Nullable [] state) {
		return entity.writtenAttributes(state).filter(this.changes::containsKey).boxed().toList();
	}

	/**
	 * Return whether the reloads have brought a value that does not come from the row of
	 * the transaction. That the row has another value is no proof, as it may have changed
	 * since. The value must also have been read in another schema, or the write must be
	 * about to replace the very value that the entity had before.
	 * @param attributes those that are about to be written
	 * @param state the new values, or null if the row is to be deleted
	 */
	boolean isRefutedBy(LoadedEntity row, LoadedEntity entity, List<Integer> attributes,
			@Nullable Object @Nullable [] state) {
		Supplier<String> schema = SingletonSupplier.of(this::schema)::obtain;
		return attributes.stream().filter((attribute) -> entity.differsFrom(row, attribute)).anyMatch((attribute) -> {
			Change change = this.changes.get(attribute);
			return change != null && (!change.schema().equals(schema.get()) || (state != null
					&& !change.before().differsFrom(row, attribute) && row.lacksValue(attribute, state[attribute])));
		});
	}

	/**
	 * Note that a transaction has written some attributes.
	 * @return whether no value of these reloads is left
	 */
	boolean confirm(List<Integer> attributes) {
		attributes.forEach(this.changes::remove);
		return this.changes.isEmpty();
	}

	/**
	 * Return where the connection looks for tables at the moment.
	 */
	private String schema() {
		Connection connection = this.session.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection();
		try {
			return connection.getCatalog() + "." + connection.getSchema();
		}
		catch (SQLFeatureNotSupportedException ex) {
			return "";
		}
		catch (SQLException ex) {
			throw this.session.getJdbcServices().getSqlExceptionHelper().convert(ex, "Could not read the schema");
		}
	}

	/**
	 * A new value of an attribute.
	 *
	 * @param before the entity as it was before the first reload that changed the value
	 * @param schema where the latest value was read
	 */
	private record Change(LoadedEntity before, String schema) {
	}

}

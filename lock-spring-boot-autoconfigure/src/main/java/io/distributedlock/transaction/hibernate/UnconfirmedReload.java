package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

import org.hibernate.LockMode;
import org.hibernate.engine.spi.SessionImplementor;
import org.jspecify.annotations.Nullable;

import org.springframework.util.function.SingletonSupplier;

/**
 * The reloads of a named entity that ran before its transaction could set a tenant. Such
 * a read proves nothing about what the transaction will see: it may have found the row of
 * the default schema. So it is checked when a transaction finds or writes the entity.
 * <p>
 * The check fails if the transaction has another schema, or if its row still has a value
 * that a reload has replaced. Any other difference from the row proves nothing, because
 * it may come from a bulk update or a trigger. For that reason, the entity does not
 * simply count as old, which would change correct programs that have no tenants.
 */
final class UnconfirmedReload {

	/**
	 * For each attribute that has got another value, the entity as it was before.
	 */
	private final Map<Integer, LoadedEntity> changed = new HashMap<>();

	private final SessionImplementor session;

	private final LockedCode code;

	/**
	 * The schema of the latest reload.
	 */
	private String schema = "";

	UnconfirmedReload(SessionImplementor session, LockedCode code) {
		this.session = session;
		this.code = code;
	}

	/**
	 * Return where the connection of a session looks for tables. The connection is asked
	 * only on demand, and only once, because that can take a query.
	 */
	static Supplier<String> schemaOf(SessionImplementor session) {
		return SingletonSupplier.of(() -> readSchema(session))::obtain;
	}

	private static String readSchema(SessionImplementor session) {
		Connection connection = session.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection();
		try {
			return connection.getCatalog() + "." + connection.getSchema();
		}
		catch (SQLFeatureNotSupportedException ex) {
			return "";
		}
		catch (SQLException ex) {
			throw session.getJdbcServices().getSqlExceptionHelper().convert(ex, "Could not read the schema");
		}
	}

	/**
	 * Return the code for which the first of these reloads ran.
	 */
	LockedCode code() {
		return this.code;
	}

	void add(LoadedEntity before, LoadedEntity after, String schema) {
		this.schema = schema;
		before.writtenAttributes(null)
			.filter((attribute) -> before.differsFrom(after, attribute))
			.forEach((attribute) -> this.changed.putIfAbsent(attribute, before));
	}

	/**
	 * Check the reloads for a transaction that has found the entity.
	 * @param schema the schema of that transaction
	 */
	boolean failsFind(TrackedEntity entity, String schema) {
		if (!this.schema.equals(schema)) {
			return true;
		}
		if (this.changed.isEmpty()) {
			return false;
		}
		try (StoredRows rows = new StoredRows(this.session)) {
			LoadedEntity row = rows.read(entity.type(), entity.entry().getId(), LockMode.NONE);
			return row == null || this.changed.keySet().stream().anyMatch((each) -> hasFormerValue(row, each));
		}
	}

	/**
	 * Return the attributes of a write whose values have come from these reloads.
	 * @param state the new values if only changed columns are written, or else null
	 */
	List<Integer> attributesOf(LoadedEntity entity, @Nullable Object @Nullable [] state) {
		return entity.writtenAttributes(state).filter(this.changed::containsKey).boxed().toList();
	}

	/**
	 * Check the reloads for a transaction that writes the entity. This looks for the
	 * wrong row, and not for another writer, so it needs no row lock.
	 * @param attributes those that are about to be written
	 * @param state the new values, or null if the row is to be deleted
	 */
	boolean failsWrite(TrackedEntity entity, List<Integer> attributes, @Nullable Object @Nullable [] state) {
		try (StoredRows rows = new StoredRows(this.session)) {
			LoadedEntity row = rows.read(entity.type(), entity.entry().getId(), LockMode.NONE);
			LoadedEntity loaded = entity.inspect();
			if (row == null || attributes.stream().noneMatch((each) -> loaded.differsFrom(row, each))) {
				return false;
			}
			return !this.schema.equals(readSchema(this.session)) || (state != null && attributes.stream()
				.anyMatch((each) -> loaded.differsFrom(row, each) && hasFormerValue(row, each)
						&& row.lacksValue(each, state[each])));
		}
	}

	private boolean hasFormerValue(LoadedEntity row, int attribute) {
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

package io.distributedlock.transaction.hibernate;

import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

import org.hibernate.CacheMode;
import org.hibernate.FlushMode;
import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.SessionBuilder;
import org.hibernate.SessionFactory;
import org.hibernate.dialect.Dialect;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.TableDetails;
import org.hibernate.persister.entity.AbstractEntityPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.persister.entity.UnionSubclassEntityPersister;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

import org.springframework.jdbc.core.PreparedStatementCallback;

/**
 * Reads rows for a comparison, without touching the entities of a session. It loads them
 * into a second session on the same connection, so mappings work as they do for the
 * application.
 * <p>
 * The second session can fail a locked call with the following mappings. Load such
 * entities only inside their locks. Set
 * {@code distributed-lock.transaction.reload-entities=false} only once the whole
 * application does so, because other code could then lose updates.
 * <ul>
 * <li>A filter has {@code autoEnabled = true}, and the application sets its parameter
 * instead of giving it a resolver. The second session lacks the parameter.
 * <li>A {@code PostLoad} callback needs the real object of an eager association, for
 * example to cast it. The callback also runs on the copies in the second session, where
 * that association can be a proxy.
 * <li>A lazy or {@code Any} association leads to a class whose no-argument constructor is
 * private. The second session needs a proxy of that class.
 * </ul>
 * <p>
 * The locking read of the {@link LostUpdateGuard} has further limits. None of them
 * applies to an entity that is loaded only inside its lock, in a transaction that begins
 * there.
 * <ul>
 * <li>If an eager association leads to a class whose no-argument constructor is private,
 * the read includes the entity's eager associations. On MariaDB and MySQL, that can lock
 * their rows and cause a deadlock, even if the association is null.
 * <li>The tables of an entity are locked one by one, with one more query for each, on
 * PostgreSQL, on H2 with Hibernate 7, and with any other dialect that cannot lock an
 * outer join, such as CockroachDB's. That fails for a view that cannot be locked, or
 * without the right to update, unless all columns of that table have {@code updatable =
 * false}. Hibernate ignores changes to such columns, so this suits only a table that the
 * application never changes.
 * <li>On PostgreSQL, Druid's {@code wall} filter rejects {@code for no key update}, so
 * the write fails.
 * </ul>
 */
final class StoredRows implements AutoCloseable {

	private static final int BATCH_SIZE = 500;

	private final SessionModes originalModes;

	private final SessionImplementor session;

	private final EmptyGraph graph;

	StoredRows(SessionImplementor original) {
		// The variable is a SessionFactory, because only that type has the same
		// withOptions() in all versions of Hibernate
		SessionFactory factory = original.getFactory();
		SessionBuilder builder = factory.withOptions()
			.connection(original.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection())
			.autoJoinTransactions(false)
			.flushMode(FlushMode.MANUAL);
		Object tenant = original.getTenantIdentifierValue();
		this.session = (SessionImplementor) ((tenant != null) ? builder.tenantIdentifier(tenant) : builder)
			.openSession();
		this.session.setCacheMode(CacheMode.IGNORE);
		this.graph = new EmptyGraph(this.session);
		this.originalModes = SessionModes.suspend(original);
	}

	/**
	 * Read several rows together, for {@link #get}.
	 */
	@SuppressWarnings("removal")
	void readAll(EntityPersister type, List<Object> ids) {
		// Hibernate 7.4 does not apply the session's cache mode to this load
		this.graph.read(type,
				() -> this.session.byMultipleIds(type.getEntityName())
					.with(CacheMode.IGNORE)
					.withBatchSize(BATCH_SIZE)
					.multiLoad(ids));
	}

	/**
	 * Read one row.
	 * @param mode a locking read returns the latest data, even inside a snapshot
	 * @return the row, or null if there is none
	 */
	@Nullable LoadedEntity read(EntityPersister type, Object id, LockMode mode) {
		if (mode != LockMode.NONE && type instanceof AbstractEntityPersister tables && !canLockWhileReading(tables)) {
			lockEachTable(tables, id);
			return read(type, id, LockMode.NONE);
		}
		Runnable load = () -> this.graph.read(type, () -> type.load(id, null, mode, this.session));
		load.run();
		PersistenceContext context = this.session.getPersistenceContextInternal();
		EntityKey key = this.session.generateEntityKey(id, type);
		Object row = context.getEntity(key);
		if (mode != LockMode.NONE && row != null && context.getNumberOfManagedEntities() > 1) {
			// Load the row again. Hibernate has loaded the other side of a one-to-one
			// with a plain query, and may have filled the entity from that join. The
			// other side is in the session now, so the second load does not repeat that
			// query.
			context.removeEntityHolder(key);
			context.removeEntry(row);
			load.run();
		}
		return get(type, id);
	}

	/**
	 * Return whether one query can read and lock an entity. No database locks a union of
	 * tables, and some lock no outer join. Hibernate's own substitute is of no use: it
	 * misses secondary tables in 6.6, and fails for several mappings in 7.
	 */
	@SuppressWarnings({ "deprecation", "removal" })
	private boolean canLockWhileReading(AbstractEntityPersister type) {
		if (type instanceof UnionSubclassEntityPersister && type.hasSubclasses()) {
			return false;
		}
		return this.session.getJdbcServices().getDialect().supportsOuterJoinForUpdate()
				|| (type.getSubclassTableSpan() == 1 && this.graph.fits(type));
	}

	/**
	 * Lock the rows of an entity in the order in which Hibernate writes them. A further
	 * table that it never updates is left out, because it may be a view that cannot be
	 * locked.
	 */
	private void lockEachTable(AbstractEntityPersister type, Object id) {
		type.forEachMutableTable((table) -> {
			if (table.isIdentifierTable()
					|| Arrays.stream(table.getAttributeIndexes()).anyMatch((i) -> type.getPropertyUpdateability()[i])) {
				lock(table, type, id);
			}
		});
	}

	private void lock(TableDetails table, EntityPersister type, Object id) {
		String key = table.getKeyDetails()
			.getKeyColumns()
			.stream()
			.map((column) -> column.getColumnName() + "=?")
			.collect(Collectors.joining(" and "));
		Dialect dialect = this.session.getJdbcServices().getDialect();
		// For PostgreSQL, Hibernate 6.6 returns a stronger lock than an update takes,
		// which would block the insert of a row that refers to this one
		String clause = (dialect instanceof PostgreSQLDialect) ? " for no key update" : dialect.getForUpdateString();
		String sql = "select 1 from %s where %s%s".formatted(table.getTableName(), key, clause);
		execute(this.session, sql, (statement) -> {
			type.getIdentifierType().nullSafeSet(statement, id, 1, this.session);
			try (ResultSet rows = statement.executeQuery()) {
				return rows.next();
			}
		});
	}

	/**
	 * Read one row even if a restriction or a filter hides it. This read cannot lock the
	 * row.
	 * @return the values of its attributes, or null if there is no such row, or it cannot
	 * be read
	 */
	@Nullable Object @Nullable [] readUnrestricted(EntityPersister type, Object id) {
		// Hibernate fails to take the snapshot of an entity with @Any
		return Arrays.stream(type.getPropertyTypes()).anyMatch(Type::isAnyType) ? null
				: type.getDatabaseSnapshot(id, this.session);
	}

	/**
	 * Return a row that was read, or null if there is none of that type.
	 */
	@Nullable LoadedEntity get(EntityPersister type, Object id) {
		Object row = this.session.getPersistenceContextInternal().getEntity(this.session.generateEntityKey(id, type));
		return (row != null && Hibernate.isInitialized(row)
				&& type.equals(this.session.getPersistenceContextInternal().getEntry(row).getPersister()))
						? new LoadedEntity(this.session, row) : null;
	}

	/**
	 * Run a statement on the connection of a session.
	 */
	static <T> T execute(SessionImplementor session, String sql, PreparedStatementCallback<T> action) {
		PreparedStatement statement = session.getJdbcCoordinator().getStatementPreparer().prepareStatement(sql);
		try {
			return Objects.requireNonNull(action.doInPreparedStatement(statement));
		}
		catch (SQLException ex) {
			throw session.getJdbcServices().getSqlExceptionHelper().convert(ex, "Could not compare a row", sql);
		}
		finally {
			session.getJdbcCoordinator().getLogicalConnection().getResourceRegistry().release(statement);
		}
	}

	@Override
	public void close() {
		this.originalModes.restore();
		this.session.close();
	}

}

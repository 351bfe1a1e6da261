package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import org.hibernate.CacheMode;
import org.hibernate.LockMode;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.resource.jdbc.spi.LogicalConnectionImplementor;

/**
 * Brings entities from before a lock up to date. How much it may change depends on the
 * {@link Reason}.
 */
final class Refresher {

	private final SessionImplementor session;

	private final TrackedEntities entities;

	private final MappedTables tables;

	private final DeletedEntities deleted;

	private boolean active;

	Refresher(SessionImplementor session, TrackedEntities entities, MappedTables tables) {
		this.session = session;
		this.entities = entities;
		this.tables = tables;
		this.deleted = new DeletedEntities(session);
	}

	/**
	 * Return whether the session is working for this class, and not for the application.
	 */
	boolean isActive() {
		return this.active;
	}

	/**
	 * Refresh the entities that a call names, where that cannot hurt. The application has
	 * not asked for a query, so none may begin a snapshot or choose a connection.
	 * @param routed whether the data source chooses a database for each connection
	 */
	void refreshNamed(LockedCall call, LockedCode code, boolean routed) {
		LogicalConnectionImplementor connection = this.session.getJdbcCoordinator().getLogicalConnection();
		boolean connected = connection.isPhysicallyConnected();
		List<TrackedEntity> due = new ArrayList<>();
		for (TrackedEntity entity : NamedEntities.of(call, this.entities)) {
			boolean fromThisConnection = connected
					&& (!this.session.isTransactionInProgress() || entity.lockMode() != LockMode.NONE);
			if (entity.canBeNewerFor(code) && !entity.wasLeftBy(code) && isReloadable(entity, code)
					&& !code.hasSnapshot() && (!routed || fromThisConnection) && !entity.type().isVersioned()
					&& !entity.entry().isReadOnly()) {
				due.add(entity);
			}
		}
		if (due.isEmpty()) {
			return;
		}
		try {
			refresh(due, Reason.NAMED, code);
		}
		finally {
			this.session.afterOperation(true);
			if (!connected && connection.isPhysicallyConnected() && !this.session.isTransactionInProgress()) {
				connection.manualDisconnect();
			}
		}
	}

	/**
	 * Refresh an entity that locked code looks up by its id.
	 */
	void refreshFound(TrackedEntity entity, LockedCode code) {
		entity.askedBy(code);
		if (entity.canBeNewerFor(code) && isReloadable(entity, code)) {
			refresh(List.of(entity), Reason.FOUND, code);
		}
		refreshElements(List.of(entity), code);
	}

	/**
	 * Refresh the entities that a query of locked code has returned.
	 */
	void refreshQueried(Collection<TrackedEntity> returned, LockedCode code) {
		List<TrackedEntity> due = returned.stream().filter((entity) -> isReloadable(entity, code)).toList();
		// Hibernate would have compared the version of a row that the query has locked
		refresh(due.stream().filter(Refresher::isLockedVersion).toList(), Reason.FOUND, code);
		refresh(due.stream().filter((entity) -> !isLockedVersion(entity)).toList(), Reason.QUERIED, code);
		refreshElements(due, code);
	}

	private static boolean isLockedVersion(TrackedEntity entity) {
		return entity.type().isVersioned() && entity.lockMode().greaterThan(LockMode.READ);
	}

	/**
	 * Refresh the children of current entities, as a total may be computed from them.
	 */
	private void refreshElements(Collection<TrackedEntity> owners, LockedCode code) {
		Set<TrackedEntity> seen = new LinkedHashSet<>(owners);
		List<TrackedEntity> level = List.copyOf(owners);
		while (!level.isEmpty()) {
			List<LoadedEntity> parents = level.stream()
				.filter((owner) -> owner.type().hasCollections() && owner.hasRow() && !owner.isOlderThan(code))
				.map(TrackedEntity::inspect)
				.toList();
			List<TrackedEntity> children = new ArrayList<>();
			for (LoadedEntity parent : parents) {
				for (Object element : parent.children()) {
					TrackedEntity child = this.entities.find(element);
					if (child != null && child.canBeNewerFor(code) && !child.wasLeftBy(code) && seen.add(child)
							&& child.inspect().isReloadable()) {
						children.add(child);
					}
				}
			}
			refresh(children, Reason.ELEMENT, code);
			level = children;
		}
	}

	private static boolean isReloadable(TrackedEntity entity, LockedCode code) {
		// A change of the locked code itself is left to the guard
		entity.noteChanges(code);
		LoadedEntity loaded = entity.inspect();
		if (!loaded.isReloadable() && entity.changedBlindlyBy() == null && entity.lockMode() != LockMode.WRITE
				&& !code.call().isUnderOtherLock()) {
			code.call()
				.report(("an entity of type %s was changed before the lock, and keeps its old data so that the change "
						+ "is not dropped. If the lock protects this entity, change it only inside the lock.")
					.formatted(loaded.typeName()));
		}
		return loaded.isReloadable();
	}

	private void refresh(List<TrackedEntity> due, Reason reason, LockedCode code) {
		if (due.isEmpty()) {
			return;
		}
		Map<EntityPersister, List<TrackedEntity>> byType = new LinkedHashMap<>();
		due.forEach((entity) -> byType.computeIfAbsent(entity.type(), (type) -> new ArrayList<>()).add(entity));
		Set<String> problems = new LinkedHashSet<>();
		whileActive(() -> byType.values().forEach((group) -> this.tables.read(this.session, group.get(0), () -> {
			boolean anyChanged = false;
			for (TrackedEntity entity : outdated(group, reason, problems)) {
				anyChanged |= reload(entity, reason, code, problems);
			}
			if (anyChanged) {
				LoadedEntity.rehashSets(this.session);
			}
		})));
		problems.forEach(code.call()::report);
	}

	private void whileActive(Runnable action) {
		CacheMode cacheMode = this.session.getCacheMode();
		// The second-level cache may be as old as the context
		this.session.setCacheMode(CacheMode.IGNORE);
		this.active = true;
		try {
			action.run();
		}
		catch (RuntimeException | LinkageError ex) {
			if (this.session.isTransactionInProgress()) {
				this.session.markForRollbackOnly();
			}
			throw ex;
		}
		finally {
			this.active = false;
			this.session.setCacheMode(cacheMode);
		}
	}

	/**
	 * Select the entities to reload. One query compares all of them with their rows,
	 * unless to reload is as cheap and cannot hurt.
	 */
	private List<TrackedEntity> outdated(List<TrackedEntity> group, Reason reason, Set<String> problems) {
		if (reason == Reason.FOUND
				|| (group.size() == 1 && reason != Reason.ELEMENT && group.get(0).inspect().isFlat())) {
			return group;
		}
		List<TrackedEntity> outdated = new ArrayList<>();
		try (StoredRows rows = new StoredRows(this.session)) {
			List<Object> ids = group.stream().map((entity) -> entity.entry().getId()).toList();
			rows.readAll(group.get(0).type(), ids);
			for (TrackedEntity entity : group) {
				LoadedEntity loaded = entity.inspect();
				LoadedEntity row = rows.get(entity.type(), entity.entry().getId());
				if (row == null || !loaded.hasElementsOf(row)) {
					// The caller may have fetched a part of a collection on purpose
					leave(entity, reason, row != null && !loaded.hasValuesOf(row), problems);
				}
				else if (loaded.hasValuesOf(row)) {
					entity.confirm(this.entities.now());
				}
				else if ((reason == Reason.ELEMENT && entity.type().isVersioned())
						|| (reason == Reason.NAMED && loaded.differsInSettableEmbeddable(row))) {
					leave(entity, reason, true, problems);
				}
				else {
					outdated.add(entity);
				}
			}
		}
		return outdated;
	}

	private void leave(TrackedEntity entity, Reason reason, boolean outdated, Set<String> problems) {
		// The code of a call that names an entity may yet ask for it
		if (reason != Reason.NAMED) {
			entity.leave(this.entities.now());
			if (outdated) {
				problems.add(("an entity of type %s was read before the lock, and another writer has changed it since. "
						+ "Find it by its id inside the lock.")
					.formatted(entity.type().getEntityName()));
			}
		}
	}

	/**
	 * Reload an entity, and return whether it has got other values.
	 */
	private boolean reload(TrackedEntity entity, Reason reason, LockedCode code, Set<String> problems) {
		LoadedEntity before = entity.inspect();
		boolean found;
		try {
			found = before.reloadRow();
		}
		catch (UnsupportedOperationException ex) {
			entity.managedAnew();
			entity.leave(this.entities.now());
			problems
				.add("Hibernate cannot reload entities of type %s with their loader. Read them only inside the lock."
					.formatted(before.typeName()));
			return false;
		}
		catch (RuntimeException ex) {
			entity.managedAnew();
			throw ex;
		}
		if (!found) {
			entity.managedAnew();
			if (reason == Reason.FOUND) {
				before.hide(this.deleted);
			}
			return false;
		}
		if (reason == Reason.FOUND) {
			try {
				before.reloadCollections();
			}
			finally {
				entity.managedAnew();
			}
		}
		entity.reloaded(before, code, this.entities.now());
		return !before.hasValuesOf(entity.inspect());
	}

	/**
	 * Why an entity is refreshed.
	 */
	private enum Reason {

		/**
		 * The call names it. Its version and its collections stay as they are, and so
		 * does an embeddable that the caller can write to.
		 */
		NAMED,

		/**
		 * The code looks it up by its id, and gets what a new session would.
		 */
		FOUND,

		/**
		 * A query returns it. Its collections stay as they are, since the query may
		 * filter them.
		 */
		QUERIED,

		/**
		 * It is in a collection of an entity that the code reads. Its version and its
		 * collections stay as they are.
		 */
		ELEMENT

	}

}

package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.jspecify.annotations.Nullable;

/**
 * The history of a managed entity: when it was read, and which code has changed it.
 */
final class TrackedEntity {

	private final SessionImplementor session;

	private final Object instance;

	private EntityEntry entry;

	private long readAt;

	/**
	 * When it was last found to be outdated, but had to be left as it is.
	 */
	private long leftAt;

	/**
	 * The pending changes, as they were last noted.
	 */
	private Map<Object, Object> changes = Map.of();

	private int timesChanged;

	private @Nullable LockedCall changedBlindlyBy;

	private boolean collectionsUnchecked;

	/**
	 * When a flush last wrote its old data over the change of another writer.
	 */
	private long undoneAt;

	private @Nullable LockedCall changedAfterUndoBy;

	/**
	 * The only code that has seen the current version, if a refresh has advanced it.
	 */
	private @Nullable LockedCode versionSeenBy;

	private boolean changedByCaller;

	private List<ReplacedValue> replaced = List.of();

	TrackedEntity(SessionImplementor session, Object instance, EntityEntry entry, long readAt) {
		this.session = session;
		this.instance = instance;
		this.entry = entry;
		this.readAt = readAt;
	}

	Object instance() {
		return this.instance;
	}

	EntityEntry entry() {
		return this.entry;
	}

	EntityPersister type() {
		return this.entry.getPersister();
	}

	LockMode lockMode() {
		return this.entry.getLockMode();
	}

	/**
	 * Return whether Hibernate still has the same entry, which it replaces with each
	 * load.
	 */
	boolean has(@Nullable EntityEntry current) {
		return this.entry == current;
	}

	boolean hasRow() {
		return has(this.session.getPersistenceContextInternal().getEntry(this.instance))
				&& LoadedEntity.hasRow(this.session, this.instance, this.entry);
	}

	LoadedEntity inspect() {
		return new LoadedEntity(this.session, this.instance);
	}

	boolean isOlderThan(LockedCode code) {
		return this.readAt < code.lockedAt();
	}

	/**
	 * Return whether a plain query may return newer data. The snapshot from which the
	 * entity was read has none, and is even older if a locking read has seen past it. A
	 * version check that is due must see the version as it was.
	 */
	boolean canBeNewerFor(LockedCode code) {
		LockMode mode = lockMode();
		return isOlderThan(code) && (!code.hasSnapshot() || mode == LockMode.NONE) && mode != LockMode.OPTIMISTIC
				&& mode != LockMode.OPTIMISTIC_FORCE_INCREMENT;
	}

	boolean wasLeftBy(LockedCode code) {
		return this.leftAt >= code.lockedAt();
	}

	void leave(long now) {
		this.leftAt = now;
	}

	/**
	 * Ascribe the changes since the last call to some code.
	 * @param code the locked code, or null for the code of its callers
	 */
	void noteChanges(@Nullable LockedCode code) {
		boolean mayHaveChanges = Hibernate.isInitialized(this.instance)
				&& !LoadedEntity.isPlainlyUnchanged(this.instance, this.entry)
				&& LoadedEntity.hasRow(this.session, this.instance, this.entry);
		Map<Object, Object> current = mayHaveChanges ? inspect().changes(this.changes) : Map.of();
		if (!current.isEmpty() && !this.changes.entrySet().containsAll(current.entrySet())) {
			noteChange(code);
		}
		setChanges(current);
	}

	/**
	 * Note that some code has changed or removed the entity.
	 */
	void noteChange(@Nullable LockedCode code) {
		this.timesChanged++;
		if (this.versionSeenBy != null && this.versionSeenBy.hasEnded()) {
			this.changedByCaller = true;
		}
		if (code != null && needsGuardIn(code)) {
			this.changedBlindlyBy = code.call();
			this.collectionsUnchecked = true;
		}
		if (code != null && this.undoneAt >= code.lockedAt()) {
			this.changedAfterUndoBy = code.call();
		}
	}

	boolean needsGuardIn(LockedCode code) {
		return code.call().guardsUpdates() && (isOlderThan(code) || code.hasSnapshot());
	}

	void undidChange(long now) {
		this.undoneAt = now;
	}

	/**
	 * Return the call whose code has changed the entity after a flush inside its lock had
	 * undone the change of another writer, if any.
	 */
	@Nullable LockedCall changedAfterUndoBy() {
		return this.changedAfterUndoBy;
	}

	/**
	 * Accept what a flush and its callbacks have done to the entity.
	 */
	void flushed() {
		setChanges(inspect().changes(this.changes));
	}

	private void setChanges(Map<Object, Object> current) {
		this.changes = current;
		if (current.isEmpty()) {
			this.changedBlindlyBy = null;
			this.changedAfterUndoBy = null;
			this.changedByCaller = false;
		}
	}

	boolean isWatched() {
		return !this.changes.isEmpty() || this.versionSeenBy != null || !this.replaced.isEmpty();
	}

	/**
	 * Return the call whose code has changed the entity without current data, if any.
	 */
	@Nullable LockedCall changedBlindlyBy() {
		return this.changedBlindlyBy;
	}

	/**
	 * Return whether the collections need a check, which is then considered done.
	 */
	boolean takeCollectionCheck() {
		boolean due = this.collectionsUnchecked;
		this.collectionsUnchecked = false;
		return due;
	}

	/**
	 * Return the call that has advanced the version, if other code has changed the entity
	 * since.
	 */
	@Nullable LockedCall versionHiddenBy() {
		return (this.changedByCaller && this.versionSeenBy != null) ? this.versionSeenBy.call() : null;
	}

	List<ReplacedValue> replacedValues() {
		return this.replaced;
	}

	/**
	 * Note that locked code has asked for the entity, and so knows the version that an
	 * earlier refresh has brought.
	 */
	void askedBy(LockedCode code) {
		if (this.versionSeenBy != null && this.versionSeenBy.hasEnded()) {
			noteChanges(code);
			this.versionSeenBy = code;
		}
	}

	/**
	 * Note that Hibernate has a new entry for the entity, with the same data.
	 */
	void managedAnew() {
		this.entry = this.session.getPersistenceContextInternal().getEntry(this.instance);
	}

	void confirm(long now) {
		this.readAt = now;
	}

	/**
	 * Note that the entity was loaded again.
	 * <p>
	 * If its version has advanced, and the locked code neither changes nor returns it,
	 * the caller gets it back as it was. To refuse later changes would not be enough: a
	 * caller that assigns what the other writer has assigned, too, would change nothing.
	 * @param before the entity as it was
	 */
	void reloaded(LoadedEntity before, LockedCode code, long now) {
		long earlierRead = this.readAt;
		LockedCode earlierSeenBy = this.versionSeenBy;
		List<ReplacedValue> earlierReplaced = this.replaced;
		int changed = this.timesChanged;
		managedAnew();
		this.readAt = now;
		this.replaced = new ArrayList<>(earlierReplaced);
		this.replaced.addAll(before.replacedValues(code.call()));
		Object version = this.entry.getVersion();
		boolean advanced = !before.hasVersion(version);
		if (advanced) {
			this.versionSeenBy = code;
		}
		if (!advanced && !before.hasReloadedCollections()) {
			return;
		}
		code.giveBackAtEnd((returned) -> {
			if (!hasRow() || returned.test(this.instance)) {
				return;
			}
			boolean whole = advanced && changed == this.timesChanged && !lockMode().greaterThan(LockMode.READ)
					&& inspect().hasVersion(version) && before.restoreRow();
			if (whole) {
				managedAnew();
				this.versionSeenBy = earlierSeenBy;
				this.replaced = earlierReplaced;
			}
			if (before.restoreCollections(whole, returned) || whole) {
				this.readAt = earlierRead;
			}
		});
	}

}

package io.distributedlock.transaction.hibernate;

import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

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

	private final @Nullable String key;

	private EntityEntry entry;

	private long readAt;

	/**
	 * When its row was last reloaded. The caller may have got older data back since.
	 */
	private long rowReloadedAt;

	private GivenBack givenBack = GivenBack.NOTHING;

	private final Fingerprint fingerprint;

	/**
	 * Whether it had changes that were not flushed, when it was last looked at.
	 */
	private boolean pending;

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
		Object id = entry.getId();
		this.key = (id instanceof Number || id instanceof String || id instanceof UUID) ? id.toString() : null;
		this.entry = entry;
		this.readAt = readAt;
		this.fingerprint = new Fingerprint(session);
	}

	Object instance() {
		return this.instance;
	}

	/**
	 * Return the id as the key of a lock would spell it, if it can.
	 */
	@Nullable String key() {
		return this.key;
	}

	EntityEntry entry() {
		return this.entry;
	}

	EntityPersister type() {
		return this.entry.getPersister();
	}

	boolean isVersioned() {
		return LoadedEntity.isVersioned(type());
	}

	/**
	 * Return whether the entity has optimistic locking, but no column for it.
	 */
	boolean lacksVersionColumn() {
		return isVersioned() && !type().isVersioned();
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

	/**
	 * Return whether a refresh is safe. What the caller has only got back is refreshed
	 * despite other changes, or the next locked code would see older data than the last.
	 */
	boolean isRefreshable(LoadedEntity loaded) {
		return loaded.isReloadable() || this.givenBack == GivenBack.COLLECTIONS
				|| (this.givenBack == GivenBack.ALL && !loaded.hasChangedAttribute() && !loaded.hasChanges());
	}

	/**
	 * Return whether a refresh must leave the row alone, and reload only collections.
	 */
	boolean keepsRow(LoadedEntity loaded) {
		return this.givenBack == GivenBack.COLLECTIONS && !loaded.isReloadable();
	}

	/**
	 * Ascribe the changes since the last call to some code.
	 * @param code the locked code, or null for the code of its callers
	 */
	void noteChanges(@Nullable LockedCode code) {
		if (Hibernate.isInitialized(this.instance) && this.fingerprint.update(type(), this.instance)) {
			updatePending();
			if (this.pending) {
				noteChange(code);
			}
		}
	}

	/**
	 * Note that some code has changed or removed the entity.
	 */
	void noteChange(@Nullable LockedCode code) {
		this.timesChanged++;
		if (this.versionSeenBy != null && this.versionSeenBy.hasEnded()) {
			this.changedByCaller = true;
		}
		else if (this.versionSeenBy != null && this.versionSeenBy.isInCallersTransaction()) {
			this.versionSeenBy.call()
				.reportWithoutRefusing(
						"the locked code has changed an entity that a reload had given the version of another writer, "
								+ "inside the caller's transaction. Optimistic locking does not protect a check that the caller "
								+ "has made before the lock. Make the check inside the lock, or set "
								+ "'distributed-lock.transaction.reload-entities' to false.");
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
	 * Accept what a flush, a reload and their callbacks have done to the entity.
	 */
	void acceptChanges() {
		this.fingerprint.update(type(), this.instance);
		updatePending();
	}

	private void updatePending() {
		this.pending = hasRow() && inspect().hasChanges();
		if (!this.pending) {
			this.changedBlindlyBy = null;
			this.changedAfterUndoBy = null;
			this.changedByCaller = false;
		}
	}

	boolean isWatched() {
		return this.pending || this.versionSeenBy != null || !this.replaced.isEmpty();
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

	/**
	 * Note that the entity is current.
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
		acceptChanges();
		if (!keepsRow(before)) {
			this.rowReloadedAt = now;
		}
		this.readAt = this.rowReloadedAt;
		this.givenBack = GivenBack.NOTHING;
		this.replaced = new ArrayList<>(earlierReplaced);
		this.replaced.addAll(before.replacedValues(code.call()));
		Object version = this.entry.getVersion();
		boolean advanced = isVersioned() && before.wouldUndoChangeIn(inspect(), null);
		if (advanced) {
			this.versionSeenBy = code;
		}
		if (!advanced && before.replacedCollections().findAny().isEmpty()) {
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
				this.givenBack = whole ? GivenBack.ALL : GivenBack.COLLECTIONS;
				acceptChanges();
			}
		});
	}

	/**
	 * Which of its old data the caller has got back after the last reload.
	 */
	private enum GivenBack {

		NOTHING, COLLECTIONS, ALL

	}

}

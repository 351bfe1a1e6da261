package io.distributedlock.transaction.hibernate;

import org.hibernate.type.CollectionType;

/**
 * A pending write that overwrites or deletes rows of a collection.
 *
 * @param type the mapping of the collection
 * @param overwritten these rows, as they were read
 * @param all whether it deletes all rows, even those that were not read
 */
record CollectionWrite(CollectionType type, CollectionRows overwritten, boolean all) {

	/**
	 * Return whether the database has other rows than this write assumes.
	 * @param owner the owner of the collection, as it is stored
	 */
	boolean undoesChangeIn(LoadedEntity owner) {
		CollectionRows stored = owner.storedRowsOf(this.type);
		return stored != null && !(this.all ? this.overwritten.areStoredAs(stored) : this.overwritten.areIn(stored));
	}

}

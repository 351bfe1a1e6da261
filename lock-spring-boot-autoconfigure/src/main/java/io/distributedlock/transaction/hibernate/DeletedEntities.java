package io.distributedlock.transaction.hibernate;

import java.util.HashMap;
import java.util.Map;

import org.hibernate.SessionEventListener;
import org.hibernate.cache.spi.access.EntityDataAccess;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.CollectionKey;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;

/**
 * The managed entities whose rows a reload did not find. They are hidden from
 * {@code find}, and a change to one fails at the flush. They are detached only when a new
 * entity takes one of their ids, because {@code merge} would insert a detached one again.
 */
final class DeletedEntities implements SessionEventListener {

	private final Map<EntityKey, Object> entities = new HashMap<>();

	private final Map<CollectionKey, PersistentCollection<?>> collections = new HashMap<>();

	private final SessionImplementor session;

	private boolean listening;

	DeletedEntities(SessionImplementor session) {
		this.session = session;
	}

	void add(EntityKey key, Object entity, Map<CollectionKey, PersistentCollection<?>> itsCollections) {
		if (!this.listening && !itsCollections.isEmpty()) {
			// Each flush registers the collections under their keys again, so they must
			// be hidden again after it
			this.session.getEventListenerManager().addListener(this);
			this.listening = true;
		}
		this.entities.put(key, entity);
		this.collections.putAll(itsCollections);
		context().removeEntityHolder(key);
		itsCollections.keySet().forEach(context()::removeCollectionByKey);
		if (key.getPersister().canReadFromCache()) {
			// The factory's own method for this would leave the tenant out of the key
			EntityDataAccess cache = key.getPersister().getCacheAccessStrategy();
			cache.evict(cache.generateCacheKey(key.getIdentifier(), key.getPersister(), this.session.getFactory(),
					this.session.getTenantIdentifier()));
		}
	}

	@Override
	public void flushStart() {
		detachIfReplaced();
	}

	@Override
	public void partialFlushStart() {
		detachIfReplaced();
	}

	@Override
	public void flushEnd(int entityCount, int collectionCount) {
		hideCollections();
	}

	@Override
	public void partialFlushEnd(int entityCount, int collectionCount) {
		hideCollections();
	}

	private void hideCollections() {
		this.collections.forEach((collectionKey, collection) -> {
			if (context().getCollection(collectionKey) == collection) {
				context().removeCollectionByKey(collectionKey);
			}
		});
	}

	/**
	 * Detach the hidden entities once a new entity has taken the id of one of them. All
	 * are detached together, because they may refer to each other.
	 */
	private void detachIfReplaced() {
		this.entities.values().removeIf((entity) -> !context().isEntryFor(entity));
		if (this.entities.keySet().stream().noneMatch(context()::containsEntity)) {
			return;
		}
		this.entities.values().forEach(context()::removeEntry);
		for (PersistentCollection<?> collection : this.collections.values()) {
			if (collection.unsetSession(this.session)) {
				context().getBatchFetchQueue()
					.removeBatchLoadableCollection(context().removeCollectionEntry(collection));
			}
		}
		this.collections.clear();
	}

	private PersistenceContext context() {
		return this.session.getPersistenceContextInternal();
	}

}

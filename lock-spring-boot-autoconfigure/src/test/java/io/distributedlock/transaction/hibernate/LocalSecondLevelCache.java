package io.distributedlock.transaction.hibernate;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;

import org.hibernate.boot.spi.SessionFactoryOptions;
import org.hibernate.cache.cfg.spi.DomainDataRegionBuildingContext;
import org.hibernate.cache.cfg.spi.DomainDataRegionConfig;
import org.hibernate.cache.spi.support.DomainDataStorageAccess;
import org.hibernate.cache.spi.support.RegionFactoryTemplate;
import org.hibernate.cache.spi.support.StorageAccess;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SharedSessionContractImplementor;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A second-level cache that does not see the writes of other instances. It fails a test
 * in which a reload or the guard reads or fills it.
 */
class LocalSecondLevelCache extends RegionFactoryTemplate {

	private static final Set<String> READERS = Set.of("io.distributedlock.transaction.hibernate.Reloader",
			"io.distributedlock.transaction.hibernate.LostUpdateGuard");

	@Override
	protected DomainDataStorageAccess createDomainDataStorageAccess(DomainDataRegionConfig region,
			DomainDataRegionBuildingContext context) {
		return new Storage(new HashMap<>());
	}

	@Override
	protected StorageAccess createQueryResultsRegionStorageAccess(String name, SessionFactoryImplementor factory) {
		return new Storage(new HashMap<>());
	}

	@Override
	protected StorageAccess createTimestampsRegionStorageAccess(String name, SessionFactoryImplementor factory) {
		return new Storage(new HashMap<>());
	}

	@Override
	protected void prepareForUse(SessionFactoryOptions options, Map<String, Object> properties) {
	}

	@Override
	protected void releaseFromUse() {
	}

	private record Storage(Map<Object, Object> values) implements DomainDataStorageAccess {

		@Override
		public Object getFromCache(Object key, SharedSessionContractImplementor session) {
			refuseLibrary(key);
			return this.values.get(key);
		}

		@Override
		public void putIntoCache(Object key, Object value, SharedSessionContractImplementor session) {
			refuseLibrary(key);
			this.values.put(key, value);
		}

		/**
		 * Natural ids are left out. Hibernate caches them in every cache mode, and evicts
		 * them after a rollback.
		 */
		private static void refuseLibrary(Object key) {
			boolean byLibrary = StackWalker.getInstance()
				.walk((frames) -> frames.anyMatch((frame) -> READERS.contains(frame.getClassName())));
			assertThat(byLibrary && !key.getClass().getSimpleName().contains("NaturalId"))
				.as("the library uses the cache for %s", key)
				.isFalse();
		}

		@Override
		public boolean contains(Object key) {
			return this.values.containsKey(key);
		}

		@Override
		public void evictData() {
			this.values.clear();
		}

		@Override
		public void evictData(Object key) {
			this.values.remove(key);
		}

		@Override
		public void release() {
		}

	}

}

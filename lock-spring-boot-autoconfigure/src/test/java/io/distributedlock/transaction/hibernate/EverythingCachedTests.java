package io.distributedlock.transaction.hibernate;

import java.util.HashMap;
import java.util.Map;

import jakarta.persistence.EntityManagerFactory;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Repeats the tests of the reload and the guard with all entities and collections in a
 * {@link LocalSecondLevelCache}.
 */
@Tag("full")
@Tag("secondary")
@Tag("internals")
class EverythingCachedTests {

	private static EntityManagerFactory uncached;

	@BeforeAll
	static void cacheEverything() {
		Map<String, String> properties = new HashMap<>(Map.of("jakarta.persistence.sharedCache.mode", "ALL",
				"hibernate.cache.default_cache_concurrency_strategy", "read-write"));
		AbstractJpaTests.FACTORY.unwrap(SessionFactoryImplementor.class)
			.getMappingMetamodel()
			.forEachCollectionDescriptor(
					(collection) -> properties.put("hibernate.collectioncache." + collection.getRole(), "read-write"));
		uncached = AbstractJpaTests.swapFactory(AbstractJpaTests.factory("none", properties, AbstractJpaTests.TYPES));
		AbstractJpaTests.FACTORY.unwrap(SessionFactoryImplementor.class)
			.getMappingMetamodel()
			.forEachCollectionDescriptor((collection) -> assertThat(
					collection.hasCache() && collection.getOwnerEntityPersister().canReadFromCache())
				.as("%s and its owner are cached", collection.getRole())
				.isTrue());
	}

	@AfterAll
	static void restoreFactory() {
		AbstractJpaTests.swapFactory(uncached).close();
	}

	@Nested
	class AnnotatedMethods extends AnnotatedMethodsTests {

	}

	@Nested
	class DriverWithoutSchema extends DriverWithoutSchemaTests {

	}

	@Nested
	class EntityReload extends EntityReloadTests {

	}

	@Nested
	class GuardedCollections extends GuardedCollectionsTests {

	}

	@Nested
	class GuardedRows extends GuardedRowsTests {

	}

	@Nested
	class HiddenRows extends HiddenRowsTests {

	}

	@Nested
	class LockedReads extends LockedReadsTests {

	}

	@Nested
	class LostUpdateGuard extends LostUpdateGuardTests {

	}

	@Nested
	class OldSnapshot extends OldSnapshotTests {

	}

	@Nested
	class QueriesInCallbacks extends QueriesInCallbacksTests {

	}

	@Nested
	class RefusedReads extends RefusedReadsTests {

	}

	@Nested
	class ReloadLimits extends ReloadLimitsTests {

	}

	@Nested
	class ReturningValues extends ReturningValuesTests {

	}

	@Nested
	class SeveralLockedCalls extends SeveralLockedCallsTests {

	}

	@Nested
	class StoredForm extends StoredFormTests {

	}

	@Nested
	class TenantOfEachTransaction extends TenantOfEachTransactionTests {

	}

	@Nested
	class UnusualMappings extends UnusualMappingsTests {

	}

	@Nested
	class VersionedEntities extends VersionedEntitiesTests {

	}

}

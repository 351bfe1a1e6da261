package io.distributedlock.recipes.severalids;

/**
 * Tests the recipe for a row with several ids on H2.
 */
class SeveralIdsTests extends AbstractSeveralIdsTests {

}

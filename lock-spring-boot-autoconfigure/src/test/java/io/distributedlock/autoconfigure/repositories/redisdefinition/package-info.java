/**
 * A repository of Redis with {@code @RepositoryDefinition}.
 */
package io.distributedlock.autoconfigure.repositories.redisdefinition;

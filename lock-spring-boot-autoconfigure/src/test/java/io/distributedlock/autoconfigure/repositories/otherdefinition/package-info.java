/**
 * A repository of another store with {@code @RepositoryDefinition}.
 */
package io.distributedlock.autoconfigure.repositories.otherdefinition;

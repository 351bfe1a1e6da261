package io.distributedlock.autoconfigure.repositories.otherdefinition;

import io.distributedlock.autoconfigure.repositories.other.Order;

import org.springframework.data.repository.RepositoryDefinition;

/**
 * A repository of another store that extends no interface.
 */
@RepositoryDefinition(domainClass = Order.class, idClass = String.class)
public interface Archive {

}

package io.distributedlock.autoconfigure.repositories.redisdefinition;

import io.distributedlock.autoconfigure.repositories.mixed.Cart;

import org.springframework.data.repository.RepositoryDefinition;

/**
 * A repository of Redis that extends no interface.
 */
@RepositoryDefinition(domainClass = Cart.class, idClass = String.class)
public interface Baskets {

}

package io.distributedlock.recipes.mocks;

import java.util.Optional;

interface Accounts {

	Optional<Account> findById(Long id);

}

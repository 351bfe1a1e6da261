package io.distributedlock.recipes.migration;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import org.jspecify.annotations.Nullable;

@Entity
class Coupon {

	@Id
	long id;

	@Nullable String code;

	@Nullable String owner;

	boolean active;

	int issued;

	int used;

	int edits;

	int bonus;

}

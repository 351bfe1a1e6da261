package io.distributedlock.application.remedies.transactions;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Transient;

import org.springframework.util.Assert;

/**
 * An entity that cannot be reloaded, because its callback may run only once.
 */
@Entity(name = "voucher")
class Voucher {

	@Id
	long id;

	int uses;

	@Transient
	private boolean loaded;

	@PostLoad
	void noteLoad() {
		Assert.state(!this.loaded, "The voucher is already loaded");
		this.loaded = true;
	}

}

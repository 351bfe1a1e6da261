package io.distributedlock.recipes.topup;

import java.util.List;
import java.util.Optional;
import java.util.UUID;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLostException;
import jakarta.persistence.EntityManager;

import org.springframework.http.HttpStatus;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.server.ResponseStatusException;

@Service
class Ledger {

	private final EntityManager entities;

	Ledger(EntityManager entities) {
		this.entities = entities;
	}

	// Returns the stored status, or nothing if the top-up is new
	@DistributedLock(name = "wallet", key = "#walletId", fenced = true)
	@Transactional
	Optional<Status> open(UUID id, long walletId, long cents) {
		if (this.entities.find(Wallet.class, walletId) == null) {
			throw new ResponseStatusException(HttpStatus.NOT_FOUND, "No such wallet");
		}
		TopUp stored = this.entities.find(TopUp.class, id);
		if (stored != null) {
			if (stored.walletId != walletId || stored.cents != cents) {
				throw new ResponseStatusException(HttpStatus.BAD_REQUEST, "ID already used");
			}
			return Optional.of(stored.status);
		}
		TopUp topUp = new TopUp();
		topUp.id = id;
		topUp.walletId = walletId;
		topUp.cents = cents;
		this.entities.persist(topUp);
		return Optional.empty();
	}

	@Retryable(includes = LockLostException.class, delay = 50)
	@DistributedLock(name = "wallet", key = "#walletId", fenced = true)
	@Transactional
	Status settle(UUID id, long walletId, Status outcome) {
		TopUp topUp = this.entities.find(TopUp.class, id);
		if (topUp.status != Status.PAID && outcome != Status.PENDING) {
			topUp.status = outcome;
			if (outcome == Status.PAID) {
				this.entities.find(Wallet.class, walletId).cents += topUp.cents;
			}
		}
		return topUp.status;
	}

	List<TopUp> pending() {
		return this.entities.createQuery("from TopUp where status = PENDING", TopUp.class).getResultList();
	}

}

package io.distributedlock.recipes.topup;

import java.time.Duration;
import java.time.Instant;

import org.slf4j.LoggerFactory;

import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
class TopUpJob {

	private final Ledger ledger;

	private final Provider provider;

	TopUpJob(Ledger ledger, Provider provider) {
		this.ledger = ledger;
		this.provider = provider;
	}

	@Scheduled(fixedDelayString = "10s")
	void settlePending() {
		Instant yesterday = Instant.now().minus(Duration.ofDays(1));
		for (TopUp topUp : this.ledger.pending()) {
			try {
				Status ifUnknown = topUp.created.isBefore(yesterday) ? Status.FAILED : Status.PENDING;
				this.ledger.settle(topUp.id, topUp.walletId, this.provider.find(topUp.id).orElse(ifUnknown));
			}
			catch (RuntimeException ex) { // one bad row must not end the loop
				LoggerFactory.getLogger(TopUpJob.class).error("Could not settle {}", topUp.id, ex);
			}
		}
	}

}

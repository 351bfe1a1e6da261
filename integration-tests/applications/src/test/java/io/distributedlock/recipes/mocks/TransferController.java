package io.distributedlock.recipes.mocks;

import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

@RestController
class TransferController {

	private final Transfers transfers;

	TransferController(Transfers transfers) {
		this.transfers = transfers;
	}

	@PostMapping("/transfers")
	void transfer() {
		this.transfers.transfer(1, 2, 50);
	}

}

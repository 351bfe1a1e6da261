package io.distributedlock.recipes.catchup;

import java.time.LocalDate;

import io.distributedlock.DistributedLock;
import io.distributedlock.OnContention;

class Reports {

	private final Mailer mailer;

	Reports(Mailer mailer) {
		this.mailer = mailer;
	}

	@DistributedLock(name = "daily-report", key = "#day", onceFor = "2d", waitTime = "0",
			onContention = OnContention.SKIP)
	void send(LocalDate day) {
		this.mailer.sendReport(day);
	}

	interface Mailer {

		void sendReport(LocalDate day);

	}

}

package io.distributedlock.sample.report;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.job.JobOperations;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/**
 * Runs the job by hand, unless it is running. Its next scheduled run still takes place. A
 * real application admits only administrators, as in {@code docs/scheduled-jobs.md}.
 */
@RestController
class StockCheckController {

	private final ObjectProvider<JobOperations> jobs;

	private final StockCheck check;

	StockCheckController(ObjectProvider<JobOperations> jobs, StockCheck check) {
		this.jobs = jobs;
		this.check = check;
	}

	/**
	 * Answer as soon as the run has begun, or with 423 if the job is busy.
	 */
	@PostMapping(path = "/jobs/stock-check", params = "wait=false")
	CompletableFuture<ResponseEntity<Void>> start() {
		JobOperations operations = this.jobs.getIfAvailable();
		if (operations == null) {
			// With distributed-lock.enabled=false, the job is never busy
			run();
			return CompletableFuture.completedFuture(ResponseEntity.noContent().build());
		}
		return operations.start(StockCheck.NAME).thenApply((_) -> ResponseEntity.noContent().build());
	}

	/**
	 * Answer when the run has ended. The answer is the same if the call is skipped.
	 */
	@PostMapping("/jobs/stock-check")
	@ResponseStatus(HttpStatus.NO_CONTENT)
	void run() {
		this.check.run();
	}

}

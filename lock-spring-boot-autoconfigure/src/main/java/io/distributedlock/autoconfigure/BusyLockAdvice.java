package io.distributedlock.autoconfigure;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;

import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.RestControllerAdvice;

/**
 * Answers requests whose lock is busy, or whose store is unavailable. The response names
 * neither the key nor the holder, because both may be confidential. Nothing is logged
 * here: the engine reports an outage once, however many requests it affects.
 * <p>
 * The class is not final, so that an aspect on all exception handlers can advise it.
 */
@RestControllerAdvice
class BusyLockAdvice {

	private static final String RETRY_AFTER_SECONDS = "5";

	private final int status;

	/**
	 * Create an instance.
	 * @param status the HTTP status for a busy lock
	 */
	BusyLockAdvice(int status) {
		this.status = status;
	}

	@ExceptionHandler
	ProblemDetail handle(LockNotAcquiredException ex) {
		ProblemDetail problem = ProblemDetail.forStatus(this.status);
		problem.setDetail("Another request is working on this.");
		return problem;
	}

	/**
	 * Answer a duplicate with 409, whatever the status for a busy lock is. That status
	 * may be one after which clients try again.
	 */
	@ExceptionHandler
	ProblemDetail handle(DuplicateCallException ex) {
		ProblemDetail problem = ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT,
				"This has already been done. Do not try again.");
		problem.setTitle("Duplicate request");
		return problem;
	}

	@ExceptionHandler
	ResponseEntity<ProblemDetail> handle(LockStoreUnavailableException ex) {
		return ResponseEntity.status(HttpStatus.SERVICE_UNAVAILABLE)
			.header(HttpHeaders.RETRY_AFTER, RETRY_AFTER_SECONDS)
			.body(ProblemDetail.forStatusAndDetail(HttpStatus.SERVICE_UNAVAILABLE,
					"This cannot be done at the moment. Try again later."));
	}

}

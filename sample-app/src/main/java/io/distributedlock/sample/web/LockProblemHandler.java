package io.distributedlock.sample.web;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockClosedException;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.sample.OutcomeUnknownException;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.RedisConnectionFailureException;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.RestControllerAdvice;

/**
 * Answers calls that did not get their lock, or lost it or Redis later.
 * <table border="1">
 * <caption>Responses</caption>
 * <tr>
 * <th>status</th>
 * <th>meaning</th>
 * <th>what the client does</th>
 * </tr>
 * <tr>
 * <td>423 Locked</td>
 * <td>another caller held the lock for the whole wait time; the locked method did not
 * run</td>
 * <td>try again soon if the request is safe to repeat; the holder may be its first
 * click</td>
 * </tr>
 * <tr>
 * <td>503 Service Unavailable</td>
 * <td>Redis cannot be reached, or this instance is stopping</td>
 * <td>try again later</td>
 * </tr>
 * <tr>
 * <td>500 Internal Server Error</td>
 * <td>the same, but in the middle of work that is not safe to repeat</td>
 * <td>find out whether the request has taken effect</td>
 * </tr>
 * <tr>
 * <td>400 Bad Request</td>
 * <td>the lock key would be blank or too long</td>
 * <td>correct the request</td>
 * </tr>
 * </table>
 * A 409 Conflict never means that a lock was busy for too long. It means that the method
 * ran and refused, was skipped, was a duplicate, or lost its lock before its end. The
 * messages of the exceptions name hosts and processes, so they go to the log and not to
 * the client.
 */
@RestControllerAdvice
class LockProblemHandler {

	private static final Log logger = LogFactory.getLog(LockProblemHandler.class);

	@ExceptionHandler
	ResponseEntity<ProblemDetail> busy(LockNotAcquiredException ex) {
		logger.info(ex.getMessage());
		return retryAfter(1, HttpStatus.LOCKED,
				"Another request is working on '%s'. This one has changed nothing.".formatted(ex.getKey()));
	}

	@ExceptionHandler
	ProblemDetail duplicate(DuplicateCallException ex) {
		logger.info(ex.getMessage());
		ProblemDetail problem = ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT,
				"The same request has just succeeded. Do not send it again.");
		// The status alone does not tell a duplicate from a call that lost its lock
		problem.setTitle("Duplicate");
		return problem;
	}

	@ExceptionHandler({ LockStoreUnavailableException.class, LockClosedException.class,
			RedisConnectionFailureException.class, QueryTimeoutException.class })
	ResponseEntity<ProblemDetail> unavailable(RuntimeException ex) {
		logger.warn(ex.getMessage());
		return retryAfter(5, HttpStatus.SERVICE_UNAVAILABLE,
				"The service cannot reach its data at the moment. Try again later.");
	}

	@ExceptionHandler
	ProblemDetail unknown(OutcomeUnknownException ex) {
		logger.warn(ex.getMessage());
		return ProblemDetail.forStatusAndDetail(HttpStatus.INTERNAL_SERVER_ERROR,
				"The service lost contact with its data during this request, so the outcome is unknown.");
	}

	@ExceptionHandler
	ProblemDetail lost(LockLostException ex) {
		logger.info(ex.getMessage());
		ProblemDetail problem = ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT,
				"The lock of '%s' was lost, so this was not completed.".formatted(ex.getKey()));
		problem.setTitle("Lock lost");
		return problem;
	}

	@ExceptionHandler
	ProblemDetail badKey(InvalidLockKeyException ex) {
		logger.info(ex.getMessage());
		return ProblemDetail.forStatusAndDetail(HttpStatus.BAD_REQUEST,
				"The id in the path must not be blank or extremely long.");
	}

	private static ResponseEntity<ProblemDetail> retryAfter(int seconds, HttpStatus status, String detail) {
		return ResponseEntity.status(status)
			.header(HttpHeaders.RETRY_AFTER, Integer.toString(seconds))
			.body(ProblemDetail.forStatusAndDetail(status, detail));
	}

}

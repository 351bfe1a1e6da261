package io.distributedlock.sample;

/**
 * Redis became unavailable in the middle of work that is not safe to repeat. Even a
 * command that has timed out may still be executed.
 */
public class OutcomeUnknownException extends RuntimeException {

	/**
	 * Create the exception.
	 * @param cause the failure
	 */
	public OutcomeUnknownException(RuntimeException cause) {
		super("The outcome of a request is unknown: " + cause.getMessage(), cause);
	}

}

package io.distributedlock;

/**
 * The store of the locks is missing, or its configuration is wrong or unsafe. The
 * application must not start.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public class InvalidLockStoreException extends LockStoreException {

	private final String problem;

	private final String action;

	/**
	 * Create an exception.
	 * @param problem the problem
	 * @param action what to change, an imperative sentence
	 */
	public InvalidLockStoreException(String problem, String action) {
		super(problem + " " + action, null);
		this.problem = problem;
		this.action = action;
	}

	/**
	 * Return the problem.
	 * @return the problem
	 */
	public String getProblem() {
		return this.problem;
	}

	/**
	 * Return what to change.
	 * @return an imperative sentence
	 */
	public String getAction() {
		return this.action;
	}

}

package io.distributedlock.simulation;

/**
 * Ends a run at its first failed check.
 */
final class BrokenPromise extends AssertionError {

	BrokenPromise(String promise, String evidence) {
		super("\"" + promise + "\" is broken: " + evidence);
	}

}

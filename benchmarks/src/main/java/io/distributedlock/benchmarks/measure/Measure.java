package io.distributedlock.benchmarks.measure;

/**
 * Something to be measured.
 */
public interface Measure extends Table {

	/**
	 * Measure.
	 * @param stage where
	 * @throws InterruptedException if interrupted
	 */
	void run(Stage stage) throws InterruptedException;

}

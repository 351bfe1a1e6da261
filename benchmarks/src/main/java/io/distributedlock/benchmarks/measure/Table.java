package io.distributedlock.benchmarks.measure;

import java.util.List;

/**
 * A table of the report.
 */
public interface Table {

	/**
	 * Return the name on the command line and in the CSV file.
	 * @return the name
	 */
	String id();

	/**
	 * Return the heading.
	 * @return the title
	 */
	String title();

	/**
	 * Return with whom all others are compared.
	 * @return titles of contestants
	 */
	List<String> references();

}

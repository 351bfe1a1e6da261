/**
 * Runs a scheduled job once for each due time, although the scheduler of every instance
 * fires. The store keeps a {@code JobRecord} beside the lock of the job, with the due
 * times that are claimed and the outcome of the last run.
 * <p>
 * Begin with {@code JobRun}, which claims the due time of a {@code Firing}.
 * {@code TaskRegistry} learns the due times from the scheduler, {@code Retry} tries one
 * again after a failure of the store, and {@code JobHistory} reports to the endpoint and
 * the gauges.
 */
@NullMarked
package io.distributedlock.job;

import org.jspecify.annotations.NullMarked;

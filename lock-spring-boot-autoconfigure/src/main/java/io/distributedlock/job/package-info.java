/**
 * Scheduled jobs: once for each due time, with a record of the last run. Begin with
 * {@code JobRun}, which claims a due time. {@code TaskRegistry} learns the due times from
 * the scheduler, {@code Retry} tries one again after a failure of the store, and
 * {@code KnownJob} reports to the endpoint and the gauges.
 */
@NullMarked
package io.distributedlock.job;

import org.jspecify.annotations.NullMarked;

package io.distributedlock.job;

import io.distributedlock.InternalApi;

/**
 * The state of a job over all its keys.
 *
 * @param name the name of the job
 * @param lastSuccess the end of the last successful run in milliseconds since 1970, or 0
 * if none is known
 * @param overdueMillis the longest time for which a due run of a key has been missing
 * @param failing whether a run has failed or died, and its key has not succeeded since
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record JobSummary(String name, long lastSuccess, long overdueMillis, boolean failing) {

}

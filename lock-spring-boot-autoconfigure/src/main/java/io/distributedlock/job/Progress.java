package io.distributedlock.job;

import io.distributedlock.job.Firing.Task;

/**
 * The state of a job on all instances, from which a {@link PlannedTask} works out when a
 * run is due or missing. Times are milliseconds since 1970, and 0 if there is none.
 *
 * @param dueTimes the job's record, with the time of the store
 * @param settled no run is missing up to this time
 * @param running whether a run is in progress
 */
record Progress(DueTimeClaims dueTimes, long settled, boolean running) {

	long now() {
		return this.dueTimes.now();
	}

	JobRecord record() {
		return this.dueTimes.record();
	}

	/**
	 * Return the end of the last run.
	 */
	long end() {
		return record().number(JobRecord.END).orElse(0);
	}

	/**
	 * Return the time from which a fixed rate or delay counts.
	 */
	long last(Task task) {
		return this.dueTimes.time(task).orElse(this.settled);
	}

}

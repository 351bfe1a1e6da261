package io.distributedlock.autoconfigure;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

import io.distributedlock.internal.LockTimer;
import io.distributedlock.job.JobRegistry;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.context.SmartLifecycle;
import org.springframework.scheduling.concurrent.ExecutorConfigurationSupport;

/**
 * Makes a closing application context wait for the runs of jobs with {@code retryFor} on
 * any scheduler, because a run that outlasts the beans is repeated. It has the phase of
 * Spring's default scheduler, so that the two waits do not add up. All times are in
 * nanoseconds.
 *
 * @see LockShutdown
 */
final class RetriedJobsWait implements SmartLifecycle, AopInfrastructureBean {

	private static final long POLL = Duration.ofMillis(20).toNanos();

	private final JobRegistry jobs;

	private volatile BooleanSupplier hasRuns = () -> false;

	private volatile long timeout;

	private volatile long waited;

	private volatile boolean running;

	RetriedJobsWait(JobRegistry jobs) {
		this.jobs = jobs;
	}

	/**
	 * Let the coming stop wait. The current thread must be the one that closes the
	 * context.
	 */
	void enable(Duration shutdownTimeout) {
		this.timeout = TimeUnit.NANOSECONDS.convert(shutdownTimeout);
		this.hasRuns = this.jobs.shutdown().begin();
	}

	@Override
	public void start() {
		this.running = true;
	}

	@Override
	public void stop() {
		this.running = false;
	}

	@Override
	public void stop(Runnable callback) {
		stop();
		poll(System.nanoTime(), callback);
		if (hasWaited()) {
			this.jobs.shutdown().leaveLaterRunsToOthers();
		}
	}

	private void poll(long start, Runnable callback) {
		long elapsed = System.nanoTime() - start;
		if (elapsed < this.timeout && this.hasRuns.getAsBoolean()) {
			this.waited = elapsed + POLL;
			LockTimer.SHARED.schedule(() -> poll(start, callback), POLL);
		}
		else {
			callback.run();
		}
	}

	boolean hasWaited() {
		return this.waited > 0;
	}

	/**
	 * Return for how long the locks may wait for their holders from now on.
	 * @param destruction for how long Spring has been destroying the beans
	 */
	Duration timeForHolders(long destruction) {
		return Duration.ofNanos(timeForHolders(this.timeout, this.waited, destruction));
	}

	/**
	 * Operators allow for two timeouts, but {@code await-termination} can add a third
	 * while the beans are destroyed. So the wait for the jobs is taken off that for the
	 * holders, as far as these three would exceed two timeouts. A tenth remains for short
	 * calls. Other phases do not count, because an abandoned holder's work may be
	 * repeated.
	 */
	static long timeForHolders(long timeout, long waited, long destruction) {
		long excess = Math.max(waited + destruction - timeout, 0);
		return Math.max(timeout - Math.min(waited, excess), timeout / 10);
	}

	@Override
	public boolean isRunning() {
		return this.running;
	}

	@Override
	public int getPhase() {
		return ExecutorConfigurationSupport.DEFAULT_PHASE;
	}

}

package io.distributedlock.testsupport;

import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.internal.DaemonThreads;

import org.springframework.test.util.ReflectionTestUtils;

/**
 * Refuses new threads while a test says so.
 */
public final class ScarceThreads implements ThreadFactory {

	private final AtomicInteger refusals = new AtomicInteger();

	/**
	 * Let the next thread of an owner fail to start.
	 * @param owner has its factory in the field {@code threads}
	 */
	public static void refuseNextOf(Object owner) {
		ScarceThreads threads = new ScarceThreads();
		threads.refuseNext(1);
		ReflectionTestUtils.setField(owner, "threads", threads);
	}

	public void refuseNext(int count) {
		this.refusals.set(count);
	}

	@Override
	public Thread newThread(Runnable task) {
		if (this.refusals.getAndDecrement() <= 0) {
			return DaemonThreads.ofLibrary("scarce").newThread(task);
		}
		// Not in start(), which the pools of later JDKs do not call
		throw new InternalError("unable to create native thread");
	}

}

package io.distributedlock.testsupport;

import java.time.Duration;

import io.distributedlock.store.StoreListener;

/**
 * The listener for a test that sends all requests to its store itself. It ignores the
 * messages, and lets the store wait for replies for longer than a busy machine stalls.
 */
public final class PatientListener implements StoreListener {

	private final Duration responseTimeout;

	public PatientListener() {
		this(Duration.ofMinutes(2));
	}

	/**
	 * Create a listener for tests that let a part of the timeout pass.
	 */
	public PatientListener(Duration responseTimeout) {
		this.responseTimeout = responseTimeout;
	}

	@Override
	public void hinted(String owner) {
		// The test decides when a waiter asks
	}

	@Override
	public void revoked(String owner) {
		// The test decides when a holder asks
	}

	@Override
	public void checkAll() {
		// The test decides when to ask
	}

	@Override
	public Duration responseTimeout() {
		return this.responseTimeout;
	}

}

package io.distributedlock.sample;

import java.time.Duration;

import org.springframework.stereotype.Component;

/**
 * Slows down a locked method that would otherwise end before the page has shown its lock.
 */
@Component
public class SlowMotion {

	private final Duration pause;

	SlowMotion(SampleProperties properties) {
		this.pause = properties.refreshTime().multipliedBy(3);
	}

	/**
	 * Wait while the page looks at the locks a few times.
	 */
	public void pause() {
		try {
			Thread.sleep(this.pause.toMillis());
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

}

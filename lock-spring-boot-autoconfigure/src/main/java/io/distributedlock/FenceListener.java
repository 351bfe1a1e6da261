package io.distributedlock;

/**
 * Bean that is told when the fence refuses a commit.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
@FunctionalInterface
public interface FenceListener {

	/**
	 * Called on the thread of the commit.
	 * @param name the name of the lock
	 */
	void fenceRefused(String name);

}

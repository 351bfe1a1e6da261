package io.distributedlock;

/**
 * How many callers may hold a lock at the same time.
 *
 * @since 0.1.0
 * @see LockSpec#withMode(LockMode)
 */
public enum LockMode {

	/**
	 * One holder at a time, unless the lock has permits.
	 */
	EXCLUSIVE,

	/**
	 * Any number of holders, but no exclusive one: many readers or one writer. These
	 * cases need care:
	 * <ul>
	 * <li>New readers queue up behind a waiting writer. With a wait time of zero, they
	 * are refused as soon as a writer waits.
	 * <li>A reader should not wait for another reader on another thread. If a writer
	 * arrives between the two, the second reader waits for the writer, and the writer
	 * waits for the first reader. All three are stuck until a wait time ends.
	 * <li>If the instance of a reader dies, writers wait until that reader's time to live
	 * is over.
	 * <li>A reader that calls a writing method of its own class bypasses the proxy, and
	 * so writes while others read.
	 * <li>A reactive reader cannot call a writer, even if it was itself called by a
	 * writer, because other readers may be running beside it, as in {@code Mono.zip}.
	 * <li>A writer cannot turn into a reader. If it takes the shared lock and then
	 * releases the exclusive one, the lock stays exclusive until it has released both.
	 * </ul>
	 */
	SHARED

}

package io.distributedlock.engine;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the leases that a task has not released from troubling the later tasks of its
 * thread. The loss of such a lease prevents each commit of the thread until the end of
 * the task is certain: Spring {@link #end reports} it, or the thread runs another
 * {@link ExecutorTask}. The entry is then left behind.
 * <p>
 * The entries of annotated methods and of {@code execute} are always released, and are
 * not recorded here.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ThreadTasks {

	private static final ThreadLocal<@Nullable ThreadTasks> OF_THREAD = new ThreadLocal<>();

	private static final int MIN_SWEEP_SIZE = 16;

	/**
	 * With more entries than this, a sweep drops those whose leases have ended.
	 */
	private static final int DROP_SIZE = 1000;

	private final List<Entry> entries = new ArrayList<>();

	/**
	 * The number of the latest entry.
	 */
	private long count;

	private @Nullable String executorTask;

	private int sweepSize = MIN_SWEEP_SIZE;

	/**
	 * Stands for the lost entries that were dropped to bound the memory of a thread that
	 * releases nothing. They prevent commits until all of them are released.
	 */
	private @Nullable Entry firstDropped;

	private AtomicInteger dropped = new AtomicInteger();

	private ThreadTasks() {
	}

	/**
	 * Mark the beginning of a task on the current thread. Tasks may be nested.
	 * @return the argument for {@link #end}
	 */
	public static long begin() {
		ThreadTasks tasks = OF_THREAD.get();
		return (tasks != null) ? tasks.count : 0;
	}

	/**
	 * Report the end of a task, on the thread that began it. If a transaction around the
	 * task is still open, its leases stay guarded until that has completed.
	 * @param beginning the result of {@link #begin()}
	 */
	public static void end(long beginning) {
		ThreadTasks tasks = OF_THREAD.get();
		if (tasks != null && tasks.count > beginning) {
			tasks.take((entry) -> entry.number() > beginning).forEach((entry) -> entry.handle().endTask());
		}
	}

	/**
	 * Record an entry that the current thread may never release.
	 * @param executorTask the result of {@link #noticeExecutorTask()}, or null
	 */
	static void add(LeaseHandle handle, @Nullable String executorTask) {
		ThreadTasks tasks = ofThread();
		if (tasks.entries.isEmpty() || tasks.entries.size() >= tasks.sweepSize) {
			tasks.sweep();
		}
		tasks.entries.add(new Entry(handle, ++tasks.count, executorTask));
	}

	/**
	 * Forget the latest entries of the current thread if they were released or detached.
	 */
	static void trim() {
		ThreadTasks tasks = OF_THREAD.get();
		List<Entry> entries = (tasks != null) ? tasks.entries : List.of();
		while (!entries.isEmpty() && !entries.getLast().handle().isAttached()) {
			entries.removeLast();
		}
	}

	/**
	 * Leave the entries of earlier tasks of an executor behind. This reads the call
	 * stack.
	 * @return the running task, or null if it is not known
	 */
	static @Nullable String noticeExecutorTask() {
		String running = ExecutorTask.current();
		ThreadTasks tasks = ofThread();
		if (running != null && !running.equals(tasks.executorTask)) {
			tasks.executorTask = running;
			tasks.take((entry) -> entry.executorTask() != null && !running.equals(entry.executorTask()))
				.forEach((entry) -> entry.handle().leaveBehind());
		}
		return running;
	}

	/**
	 * Return a lease that stands for the dropped entries of the current thread, or null
	 * if none of them counts any more.
	 */
	static @Nullable HeldLease findDropped() {
		ThreadTasks tasks = OF_THREAD.get();
		Entry first = (tasks != null) ? tasks.firstDropped() : null;
		return (first != null) ? first.handle().lease() : null;
	}

	private static ThreadTasks ofThread() {
		ThreadTasks tasks = OF_THREAD.get();
		if (tasks == null) {
			tasks = new ThreadTasks();
			OF_THREAD.set(tasks);
		}
		return tasks;
	}

	private @Nullable Entry firstDropped() {
		if (this.firstDropped != null && (this.dropped.get() == 0 || this.firstDropped.handle().isStopped())) {
			this.firstDropped = null;
		}
		return this.firstDropped;
	}

	/**
	 * Remove the entries of a task that has ended.
	 */
	private List<Entry> take(Predicate<Entry> ofTask) {
		if (this.firstDropped != null && ofTask.test(this.firstDropped)) {
			this.firstDropped = null;
		}
		List<Entry> taken = this.entries.stream().filter(ofTask).toList();
		this.entries.removeIf(ofTask);
		return taken;
	}

	/**
	 * Remove the entries that {@link #trim()} misses, because they were released out of
	 * order, by other threads or never. The next sweep follows when the list has doubled,
	 * so the cost for each entry is constant.
	 */
	private void sweep() {
		this.entries.removeIf((entry) -> entry.handle().isOver());
		if (this.entries.size() > DROP_SIZE) {
			this.entries.stream().filter((entry) -> entry.handle().lease().hasEnded()).forEach(this::drop);
			this.entries.removeIf((entry) -> entry.handle().isOver());
		}
		this.sweepSize = Math.max(2 * this.entries.size(), MIN_SWEEP_SIZE);
	}

	private void drop(Entry entry) {
		Entry first = firstDropped();
		if (first == null) {
			this.firstDropped = entry;
			this.dropped = new AtomicInteger();
		}
		else {
			// The dropped entries must prevent commits until a task ends that has
			// acquired all of them. So keep the earliest number, and the executor's task
			// only if they share it
			this.firstDropped = new Entry(first.handle(), Math.min(first.number(), entry.number()),
					Objects.equals(first.executorTask(), entry.executorTask()) ? first.executorTask() : null);
		}
		entry.handle().drop(this.dropped);
	}

	private record Entry(LeaseHandle handle, long number, @Nullable String executorTask) {
	}

}

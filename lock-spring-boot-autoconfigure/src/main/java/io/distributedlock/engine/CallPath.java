package io.distributedlock.engine;

import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockedSection;

/**
 * The position of a thread in its code. A lease that is left to expire is never released,
 * so only two positions can tell whether its thread is still in the locked code, or has
 * gone on to another task.
 */
final class CallPath {

	private static final Set<String> ENGINE = Set.of(CallPath.class.getName(), BlockingAcquisitions.class.getName(),
			LockTemplate.class.getName(), LockedSection.class.getName());

	/**
	 * The frames, the innermost first.
	 */
	private final List<StackWalker.StackFrame> frames;

	private CallPath(List<StackWalker.StackFrame> frames) {
		this.frames = frames;
	}

	static CallPath current() {
		return new CallPath(StackWalker.getInstance().walk(Stream::toList));
	}

	/**
	 * Return whether this position continues the work of an earlier one: where they part,
	 * the same method is further on. If a method is further back, or makes the same call
	 * again, the thread has begun another task.
	 */
	boolean continues(CallPath earlier) {
		for (int depth = 1; depth <= Math.min(this.frames.size(), earlier.frames.size()); depth++) {
			StackWalker.StackFrame now = this.frames.get(this.frames.size() - depth);
			StackWalker.StackFrame then = earlier.frames.get(earlier.frames.size() - depth);
			if (!isSameMethod(now, then)) {
				return false;
			}
			if (now.getByteCodeIndex() != then.getByteCodeIndex()) {
				return now.getByteCodeIndex() > then.getByteCodeIndex() && !onlyDispatches(now.getClassName());
			}
		}
		return false;
	}

	boolean isSameAs(CallPath other) {
		return this.frames.size() == other.frames.size() && IntStream.range(0, this.frames.size())
			.allMatch((i) -> this.frames.get(i).getByteCodeIndex() == other.frames.get(i).getByteCodeIndex()
					&& isSameMethod(this.frames.get(i), other.frames.get(i)));
	}

	private static boolean isSameMethod(StackWalker.StackFrame one, StackWalker.StackFrame other) {
		return one.getClassName().equals(other.getClassName()) && one.getMethodName().equals(other.getMethodName());
	}

	/**
	 * Return whether two places in a method of a class are alternatives, as {@code GET}
	 * and {@code POST} are in a servlet.
	 */
	private static boolean onlyDispatches(String type) {
		return type.startsWith("java.util.concurrent.") || type.startsWith("jakarta.")
				|| type.equals("org.springframework.web.servlet.FrameworkServlet") || ENGINE.contains(type);
	}

}

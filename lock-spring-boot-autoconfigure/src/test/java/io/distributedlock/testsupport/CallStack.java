package io.distributedlock.testsupport;

/**
 * Lets a fake that many classes call, such as a clock, fail for only one of them.
 */
public final class CallStack {

	private CallStack() {
	}

	public static boolean has(Class<?> type, String method) {
		return StackWalker.getInstance()
			.walk((frames) -> frames.anyMatch(
					(frame) -> frame.getClassName().equals(type.getName()) && frame.getMethodName().equals(method)));
	}

}

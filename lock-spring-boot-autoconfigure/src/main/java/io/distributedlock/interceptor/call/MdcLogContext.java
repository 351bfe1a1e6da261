package io.distributedlock.interceptor.call;

import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.MDC;

/**
 * Puts keys, names and fencing tokens of the locks into the mapped diagnostic context of
 * SLF4J. The values of several locks are in one text, in the order of their keys. Loaded
 * only if it is used, as SLF4J is optional.
 */
final class MdcLogContext {

	static final String KEY = "lock.key";

	static final String NAME = "lock.name";

	static final String FENCING_TOKEN = "lock.fencingToken";

	/**
	 * Only this many locks are named. Thousands would make each message unreadable.
	 */
	private static final int MAX_LOCKS = 10;

	private MdcLogContext() {
	}

	/**
	 * Run a method with its locks in the context, and restore the previous context.
	 */
	static @Nullable Object proceed(MethodInvocation invocation, List<LockLease> leases) throws Throwable {
		String outerKey = MDC.get(KEY);
		String outerName = MDC.get(NAME);
		String outerToken = MDC.get(FENCING_TOKEN);
		try {
			MDC.put(KEY, LockException.printable(join(leases, LockLease::key)));
			MDC.put(NAME, join(leases, LockLease::name));
			MDC.put(FENCING_TOKEN, join(leases, (lease) -> Long.toString(lease.fencingToken())));
			return invocation.proceed();
		}
		finally {
			restore(KEY, outerKey);
			restore(NAME, outerName);
			restore(FENCING_TOKEN, outerToken);
		}
	}

	private static String join(List<LockLease> leases, Function<LockLease, String> property) {
		if (leases.size() == 1) {
			return property.apply(leases.get(0));
		}
		int left = leases.size() - MAX_LOCKS;
		Stream<String> more = (left > 0) ? Stream.of("and %s more".formatted(left)) : Stream.empty();
		return Stream.concat(leases.stream().limit(MAX_LOCKS).map(property).distinct(), more)
			.collect(Collectors.joining(", "));
	}

	private static void restore(String key, @Nullable String outer) {
		if (outer != null) {
			MDC.put(key, outer);
		}
		else {
			MDC.remove(key);
		}
	}

}

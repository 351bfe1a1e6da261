package io.distributedlock.interceptor.call;

import java.util.List;
import java.util.Objects;

import io.distributedlock.LockSpec;
import org.aopalliance.intercept.MethodInvocation;

import static org.mockito.Mockito.mock;

/**
 * Shows tests of other packages which locks a call takes.
 */
public final class Calls {

	private Calls() {
	}

	public static List<LockSpec> specsOf(LockedMethod method) {
		return Objects.requireNonNull(method.computeKeys(mock(MethodInvocation.class))).specs();
	}

}

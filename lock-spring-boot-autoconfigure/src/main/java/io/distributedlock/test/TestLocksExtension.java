package io.distributedlock.test;

import io.distributedlock.LockOperations;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Gives each JUnit test without Spring its own locks, as a parameter of type
 * {@link TestLocks} or {@link LockOperations}, and fails a test that leaves a lock held.
 *
 * <pre class="code">
 * &#064;ExtendWith(TestLocksExtension.class)
 * class LedgerTests {
 *
 *     &#064;Test
 *     void refusesToCloseAnAccountThatIsBeingClosed(TestLocks locks) {
 *         locks.holdElsewhere("account::1");
 *         ...
 *     }
 *
 * }</pre>
 *
 * @since 0.1.0
 */
public final class TestLocksExtension implements BeforeEachCallback, AfterEachCallback, ParameterResolver {

	private static final Namespace NAMESPACE = Namespace.create(TestLocksExtension.class);

	@Override
	public void beforeEach(ExtensionContext context) {
		locks(context);
	}

	@Override
	public void afterEach(ExtensionContext context) {
		// Close the locks here, because JUnit before version 5.13 does not close what is
		// in its store
		try (TestLocks locks = locks(context)) {
			locks.end();
		}
	}

	@Override
	public boolean supportsParameter(ParameterContext parameterContext, ExtensionContext extensionContext) {
		Class<?> type = parameterContext.getParameter().getType();
		return extensionContext.getTestMethod().isPresent()
				&& (type == TestLocks.class || type == LockOperations.class);
	}

	@Override
	public Object resolveParameter(ParameterContext parameterContext, ExtensionContext extensionContext) {
		TestLocks locks = locks(extensionContext);
		return (parameterContext.getParameter().getType() == TestLocks.class) ? locks : locks.operations();
	}

	private static TestLocks locks(ExtensionContext context) {
		ExtensionContext.Store store = context.getStore(NAMESPACE);
		TestLocks locks = store.get(TestLocks.class, TestLocks.class);
		if (locks == null) {
			locks = TestLocks.create();
			store.put(TestLocks.class, locks);
		}
		return locks;
	}

}

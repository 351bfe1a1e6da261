package io.distributedlock.autoconfigure;

import io.distributedlock.transaction.ThreadTransactions;

import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.mock.env.MockEnvironment;

/**
 * Creates {@link ThreadTransactions} as the auto-configuration does, so that tests of
 * different properties can share one application context.
 */
public final class ConfiguredTransactions {

	private ConfiguredTransactions() {
	}

	public static ThreadTransactions create(ListableBeanFactory beans, TestPropertyValues properties) {
		MockEnvironment environment = new MockEnvironment();
		properties.applyTo(environment);
		LockTransactionConfiguration configuration = new LockTransactionConfiguration();
		configuration.setBeanFactory(beans);
		configuration.setEnvironment(environment);
		return configuration.distributedLockThreadTransactions();
	}

}

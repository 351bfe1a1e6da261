package io.distributedlock.test;

import io.distributedlock.InternalApi;
import io.distributedlock.engine.LockTemplate;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.context.annotation.Bean;

/**
 * Auto-configuration of locks for tests, with {@link AutoConfigureTestLocks}.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
@AutoConfiguration(beforeName = "io.distributedlock.autoconfigure.DistributedLockAutoConfiguration")
public final class TestLocksAutoConfiguration implements AopInfrastructureBean {

	@Bean
	TestLockStore distributedLockTestStore() {
		return new TestLockStore();
	}

	@Bean(destroyMethod = "")
	TestLocks distributedLockTestLocks(TestLockStore store, LockTemplate operations) {
		return new TestLocks(store, operations);
	}

}

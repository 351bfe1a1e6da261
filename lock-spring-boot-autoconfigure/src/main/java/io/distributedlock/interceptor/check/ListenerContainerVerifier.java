package io.distributedlock.interceptor.check;

import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.interceptor.LockAdvisor;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.SmartLifecycle;

/**
 * Runs the {@link ListenerContainerCheck} in the first phase of the startup. Containers
 * may be created after the {@link LockedBeansVerifier} has run, and have not started in
 * this phase. Internal: the auto-configuration defines it as an infrastructure bean.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ListenerContainerVerifier implements SmartLifecycle, AopInfrastructureBean {

	private final ConfigurableListableBeanFactory beanFactory;

	private final Supplier<Stream<LockAdvisor>> advisors;

	private volatile boolean verified;

	private volatile boolean running;

	/**
	 * Create a verifier.
	 * @param beanFactory knows the containers
	 * @param advisors the advisors of locked methods
	 */
	public ListenerContainerVerifier(ConfigurableListableBeanFactory beanFactory,
			Supplier<Stream<LockAdvisor>> advisors) {
		this.beanFactory = beanFactory;
		this.advisors = advisors;
	}

	/**
	 * Verify the containers. That happens only once, so that the restart of a running
	 * application cannot fail.
	 * @throws InvalidLockDefinitionException if one of them would run a duplicate or lose
	 * a message
	 */
	@Override
	public void start() {
		if (!this.verified) {
			this.advisors.get().forEach(this::verify);
			this.verified = true;
		}
		this.running = true;
	}

	private void verify(LockAdvisor advisor) {
		List<InvalidLockDefinitionException> problems = ListenerContainerCheck.check(this.beanFactory, advisor);
		if (!problems.isEmpty()) {
			advisor.methods().refuse(problems);
		}
	}

	@Override
	public void stop() {
		this.running = false;
	}

	@Override
	public boolean isRunning() {
		return this.running;
	}

	@Override
	public int getPhase() {
		return Integer.MIN_VALUE;
	}

}

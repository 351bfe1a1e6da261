package io.distributedlock.sample.redis;

import io.distributedlock.store.LockStore;

import org.springframework.boot.autoconfigure.AbstractDependsOnBeanFactoryPostProcessor;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.core.env.Environment;

/**
 * Lets the profile {@code redlock} run without an installed Redis: its nodes are started
 * before the locks need them, and stopped after the locks are released.
 */
@Configuration(proxyBeanMethods = false)
@Profile("redlock")
class LocalRedlockNodesConfiguration {

	@Bean(initMethod = "start", destroyMethod = "stop")
	LocalRedlockNodes localRedlockNodes(Environment environment) {
		return new LocalRedlockNodes(
				Binder.get(environment).bind("distributed-lock.redlock.nodes", Bindable.listOf(String.class)).get());
	}

	@Bean
	static LockStoreDependsOnNodes lockStoreDependsOnNodes() {
		return new LockStoreDependsOnNodes();
	}

	/**
	 * Makes the store of the locks depend on the nodes.
	 */
	static class LockStoreDependsOnNodes extends AbstractDependsOnBeanFactoryPostProcessor {

		LockStoreDependsOnNodes() {
			super(LockStore.class, LocalRedlockNodes.class);
		}

	}

}

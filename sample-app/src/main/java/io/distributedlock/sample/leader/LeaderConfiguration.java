package io.distributedlock.sample.leader;

import java.time.Duration;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.integration.DistributedLockRegistry;

import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

/**
 * Elects one of the instances as the leader, with Spring Integration and a lock. When it
 * stops, another one is elected at once, and when it is killed, after the time to live.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnBooleanProperty(name = "distributed-lock.enabled", matchIfMissing = true)
public class LeaderConfiguration {

	/**
	 * The key of the lock that the leader holds.
	 */
	public static final String KEY = "leader::shop";

	@Bean
	LockRegistryLeaderInitiator leader(LockOperations locks) {
		// Short for the demonstration. In production, leave out withTtl
		LockSpec lock = LockSpec.of("leader").withTtl(Duration.ofSeconds(5));
		return new LockRegistryLeaderInitiator(new DistributedLockRegistry(locks, lock),
				new DefaultCandidate("sample-app", "shop"));
	}

}

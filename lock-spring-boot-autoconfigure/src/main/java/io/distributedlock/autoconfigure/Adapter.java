package io.distributedlock.autoconfigure;

/**
 * A bean that gives our locks to another library. Types go by name, as those libraries
 * are optional.
 */
enum Adapter {

	SHEDLOCK("distributedLockProvider", "net.javacrumbs.shedlock.core.LockProvider",
			"io.distributedlock.autoconfigure.ShedLockAutoConfiguration"),

	SPRING_INTEGRATION("distributedLockRegistry", "org.springframework.integration.support.locks.LockRegistry",
			"io.distributedlock.autoconfigure.LockRegistryAutoConfiguration");

	static final String DO_NOT_SWITCH = "The two do not exclude each other, so do not change from one to the "
			+ "other in a rolling deployment.";

	final String bean;

	final String type;

	final String autoConfiguration;

	Adapter(String bean, String type, String autoConfiguration) {
		this.bean = bean;
		this.type = type;
		this.autoConfiguration = autoConfiguration;
	}

}

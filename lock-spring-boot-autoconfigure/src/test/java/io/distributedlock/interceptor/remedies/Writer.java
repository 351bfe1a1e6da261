package io.distributedlock.interceptor.remedies;

import org.springframework.beans.factory.annotation.Autowired;

/**
 * A bean that writes to the {@link Journal}.
 */
abstract class Writer {

	@Autowired
	Journal journal;

}

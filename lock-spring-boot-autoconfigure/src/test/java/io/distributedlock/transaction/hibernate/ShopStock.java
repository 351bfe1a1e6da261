package io.distributedlock.transaction.hibernate;

import io.distributedlock.DistributedLock;

import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/**
 * The bean of {@link StatelessSessionTests}. It is not nested, because that class is
 * removed for the run with Spring Boot 3.
 */
@EnableTransactionManagement
class ShopStock {

	@DistributedLock(name = "stock")
	@Transactional("shop")
	void change(Runnable work) {
		work.run();
	}

}

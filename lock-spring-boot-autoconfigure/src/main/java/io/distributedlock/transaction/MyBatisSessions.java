package io.distributedlock.transaction;

import io.distributedlock.transaction.resource.ThreadResources;
import org.mybatis.spring.SqlSessionHolder;

/**
 * The sessions of MyBatis that Spring has bound to the current thread. It is loaded only
 * if MyBatis is present.
 */
final class MyBatisSessions {

	private MyBatisSessions() {
	}

	/**
	 * Make the sessions forget the results of their queries. They would otherwise answer
	 * a query inside a lock with what it returned before the lock.
	 */
	static void clearCaches() {
		for (Object resource : ThreadResources.all().values()) {
			if (resource instanceof SqlSessionHolder holder) {
				holder.getSqlSession().clearCache();
			}
		}
	}

}

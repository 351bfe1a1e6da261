package io.distributedlock.transaction.hibernate;

import org.hibernate.CacheMode;
import org.hibernate.FlushMode;
import org.hibernate.engine.spi.SessionImplementor;

/**
 * The modes that the application has given a session, while the library reads rows.
 *
 * @param session the application's session
 * @param cacheMode its cache mode
 * @param flushMode its flush mode
 */
record SessionModes(SessionImplementor session, CacheMode cacheMode, FlushMode flushMode) {

	/**
	 * Switch off the second-level cache, which may be as old as the session, and the
	 * flush before a query. A callback of a loaded entity may run a query, even while
	 * another flush is being checked.
	 */
	static SessionModes suspend(SessionImplementor session) {
		SessionModes modes = new SessionModes(session, session.getCacheMode(), session.getHibernateFlushMode());
		session.setCacheMode(CacheMode.IGNORE);
		session.setHibernateFlushMode(FlushMode.MANUAL);
		return modes;
	}

	void restore() {
		this.session.setCacheMode(this.cacheMode);
		this.session.setHibernateFlushMode(this.flushMode);
	}

}

package io.distributedlock.recipes.brokers;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import javax.sql.DataSource;

import org.springframework.jdbc.core.JdbcTemplate;

/**
 * The work of the listeners, in a database, so that a rollback undoes it.
 */
class Journal {

	final Set<String> plannedFailures = ConcurrentHashMap.newKeySet();

	private final JdbcTemplate sql;

	Journal(DataSource database) {
		this.sql = new JdbcTemplate(database);
		this.sql.execute("create table journal (id varchar(100))");
	}

	void add(String id) {
		this.sql.update("insert into journal values (?)", id);
	}

	void failIfPlanned(String id) {
		if (this.plannedFailures.remove(id)) {
			throw new IllegalStateException("This attempt fails");
		}
	}

	List<String> entries() {
		return this.sql.queryForList("select id from journal", String.class);
	}

}

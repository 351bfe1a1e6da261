package io.distributedlock.chaos;

import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

import io.distributedlock.testsupport.JavaProcess;
import org.h2.tools.Server;
import org.jspecify.annotations.Nullable;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/**
 * The database of the {@link CartWorkload}: H2 in a JVM of its own, or the one whose JDBC
 * URL is in the system property {@code chaos.database}.
 */
final class CampaignDatabase implements AutoCloseable {

	private @Nullable JavaProcess h2;

	private String url = System.getProperty("chaos.database", "");

	/**
	 * Start the database if necessary, and create the tables anew.
	 */
	void start() {
		if (this.url.isEmpty()) {
			this.h2 = JavaProcess.start(List.of("-Dh2.bindAddress=127.0.0.1"), Server.class, "-tcp", "-tcpPort", "0",
					"-ifNotExists");
			String port = this.h2.awaitLine((line) -> line.contains("tcp://"), Duration.ofMinutes(2))
				.replaceFirst(".*:(\\d+).*", "$1");
			this.url = "jdbc:h2:tcp://127.0.0.1:%s/mem:chaos;DB_CLOSE_DELAY=-1;LOCK_TIMEOUT=500".formatted(port);
		}
		JdbcTemplate sql = sql();
		sql.execute("drop table if exists chaos_product");
		sql.execute("drop table if exists chaos_sale");
		sql.execute("create table chaos_product (id int primary key, sold int not null)");
		sql.execute("create table chaos_sale (product int not null)");
		IntStream.range(0, CartWorkload.PRODUCTS)
			.forEach((id) -> sql.update("insert into chaos_product values (?, 0)", id));
	}

	String url() {
		return this.url;
	}

	/**
	 * Describe each product whose counter differs from the number of its sales.
	 */
	List<String> lostUpdates() {
		return sql().query(
				"select id, sold, count(product) from chaos_product left join chaos_sale on product = id "
						+ "group by id, sold having sold <> count(product)",
				(row, number) -> "Lost update: product %d has counted %d of %d sales".formatted(row.getInt(1),
						row.getInt(2), row.getInt(3)));
	}

	private JdbcTemplate sql() {
		return new JdbcTemplate(new DriverManagerDataSource(this.url));
	}

	@Override
	public void close() {
		if (this.h2 != null) {
			this.h2.close();
		}
	}

}

package io.distributedlock.sample.wallet;

import java.nio.file.Path;

import io.distributedlock.sample.SampleInstance;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The sample beside the settings of another application, as a shell may export them.
 */
@Tag("full")
@Tag("secondary")
class WalletDatabaseIntegrationTests {

	@Test
	void failoverLeavesAConfiguredDatabaseAlone(@TempDir Path directory) {
		String url = "jdbc:h2:" + directory.resolve("other");
		JdbcClient other = JdbcClient.create(new DriverManagerDataSource(url, "sa", ""));
		other.sql("create table wallet (balance int) as select 4711").update();
		try (SampleInstance instance = SampleInstance.launch("--sample.redis.port=" + SampleInstance.findFreePort(),
				"--spring.datasource.url=" + url, "--spring.datasource.username=sa")) {
			assertThat(instance.awaitStarted().post("/wallet/failover?fenced=false").body())
				.contains("\"balance\":100");
		}
		assertThat(other.sql("select balance from wallet").query(Integer.class).single()).isEqualTo(4711);
	}

}

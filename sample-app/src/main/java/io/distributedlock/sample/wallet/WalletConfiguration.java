package io.distributedlock.sample.wallet;

import java.util.UUID;

import com.zaxxer.hikari.HikariDataSource;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * Keeps the wallet in memory. Its table is dropped for each demonstration, so the sample
 * must ignore a {@code SPRING_DATASOURCE_URL} that was set for another application.
 */
@Configuration(proxyBeanMethods = false)
class WalletConfiguration {

	@Bean
	HikariDataSource dataSource() {
		HikariDataSource dataSource = new HikariDataSource();
		dataSource.setJdbcUrl("jdbc:h2:mem:%s;DB_CLOSE_DELAY=-1;DB_CLOSE_ON_EXIT=FALSE".formatted(UUID.randomUUID()));
		return dataSource;
	}

}

package io.distributedlock.transaction.resource;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;

import javax.sql.DataSource;

import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link DriverState} with Spring's proxies. {@code AbstractSnapshotTests} in
 * the module {@code integration-tests/applications} have the drivers that know their
 * state.
 */
@Tag("internals")
class DriverStateTests {

	private final AtomicInteger connections = new AtomicInteger();

	private final DataSource database = new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID()) {

		@Override
		public Connection getConnection() throws SQLException {
			DriverStateTests.this.connections.incrementAndGet();
			return super.getConnection();
		}

	};

	@Test
	void lazyConnectionIsIdleUntilItsFirstStatement() throws SQLException {
		try (Connection connection = lazy().getConnection()) {
			assertIdleAndUnconnected(connection);
			connection.createStatement().execute("select 1");
			assertThat(DriverState.of(connection)).isEqualTo(DriverState.UNKNOWN);
		}
	}

	@Test
	void lazyConnectionIsRecognizedBehindWrappersThatHideItsText() throws SQLException {
		try (Connection connection = new TransactionAwareDataSourceProxy(lazy()).getConnection()) {
			ProxyFactory wrapper = new ProxyFactory(Connection.class,
					(MethodInterceptor) (call) -> call.getMethod().getName().equals("toString") ? "logged"
							: call.getMethod().invoke(connection, call.getArguments()));
			assertIdleAndUnconnected((Connection) wrapper.getProxy());
		}
	}

	@Test
	void stateIsUnknownIfTheDriverCannotUnwrap() throws SQLException {
		Connection connection = mock();
		given(connection.isWrapperFor(any())).willThrow(new AbstractMethodError());
		assertThat(DriverState.of(connection)).isEqualTo(DriverState.UNKNOWN);
	}

	private DataSource lazy() {
		LazyConnectionDataSourceProxy lazy = new LazyConnectionDataSourceProxy(this.database);
		// Without these, the proxy connects once to learn the defaults
		lazy.setDefaultAutoCommit(true);
		lazy.setDefaultTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
		return lazy;
	}

	private void assertIdleAndUnconnected(Connection connection) {
		assertThat(DriverState.of(connection)).isEqualTo(DriverState.IDLE);
		assertThat(this.connections).hasValue(0);
	}

}

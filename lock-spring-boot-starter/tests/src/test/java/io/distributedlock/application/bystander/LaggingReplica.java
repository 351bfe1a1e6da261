package io.distributedlock.application.bystander;

import java.sql.Connection;
import java.sql.SQLException;

import javax.sql.DataSource;

import org.aopalliance.intercept.MethodInterceptor;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/**
 * Routes as ShardingSphere does: outside a transaction, a query of the table
 * {@code ticket} reads a copy that gets no updates.
 */
final class LaggingReplica extends DelegatingDataSource {

	LaggingReplica(DataSource primary) {
		super(primary);
	}

	@Override
	public Connection getConnection() throws SQLException {
		Connection connection = super.getConnection();
		ProxyFactory router = new ProxyFactory(connection);
		router.addAdvice((MethodInterceptor) (call) -> {
			if (call.getMethod().getName().equals("prepareStatement") && connection.getAutoCommit()) {
				call.getArguments()[0] = call.getArguments()[0].toString()
					.replace(" from ticket ", " from ticket_replica ");
			}
			return call.proceed();
		});
		return (Connection) router.getProxy();
	}

}

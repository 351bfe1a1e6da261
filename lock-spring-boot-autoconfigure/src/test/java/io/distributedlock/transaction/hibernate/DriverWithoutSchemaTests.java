package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import org.aopalliance.intercept.MethodInterceptor;
import org.hibernate.SessionFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.aop.framework.ProxyFactory;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests an up-front reload with a JDBC driver that does not implement
 * {@code getSchema()}.
 */
class DriverWithoutSchemaTests extends AbstractJpaTests {

	static List<Throwable> failures() {
		return List.of(new AbstractMethodError(), new UnsupportedOperationException(),
				new SQLFeatureNotSupportedException());
	}

	@ParameterizedTest
	@MethodSource("failures")
	void namedEntityIsReloadedAndFound(Throwable failure) throws SQLException {
		try (Connection connection = POOL.getConnection()) {
			ProxyFactory driver = new ProxyFactory(connection);
			driver.addAdvice((MethodInterceptor) (call) -> {
				if (call.getMethod().getName().equals("getSchema")) {
					throw failure;
				}
				return call.proceed();
			});
			sellOn((Connection) driver.getProxy());
		}
		assertThat(column("select stock from Item")).containsExactly("49");
	}

	private void sellOn(Connection connection) {
		inView(FACTORY, FACTORY.unwrap(SessionFactory.class).withOptions().connection(connection).openSession(),
				(view) -> {
					Item item = view.find(Item.class, 1L);
					commit("update Item set stock = 50");
					this.locks.execute(LockSpec.of("item", 1), (lease) -> {
						assertThat(item.stock).isEqualTo(50);
						return this.transaction.execute((status) -> view.find(Item.class, 1L).stock--);
					});
				});
	}

}

package io.distributedlock.application.defaults;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Wrapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockTemplate;
import jakarta.persistence.EntityManager;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.test.web.servlet.result.MockMvcResultMatchers;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.util.ReflectionUtils;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestAttribute;
import org.springframework.web.bind.annotation.RestController;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the manual's promise that the reload does not affect an application that has no
 * open-in-view and locks before its transactions. It compares all calls to the
 * connections of a request with the reload on and off.
 */
@Tag("full")
class LocksBeforeTransactionsTests {

	private static final String NO_VIEW = "spring.jpa.open-in-view=false";

	private static final String NO_RELOAD = "distributed-lock.transaction.reload-entities=false";

	@ParameterizedTest
	@EnumSource
	void defaultsChangeNeitherSqlNorConnections(Setup setup) {
		List<String> without = trace(setup, Request::lockBeforeTransactions, NO_VIEW, NO_RELOAD);
		assertThat(trace(setup, Request::lockBeforeTransactions, NO_VIEW)).containsExactlyElementsOf(without);
		assertThat(without).contains("results [2, 1, 2, 1, 2, 2]", "changes after the wait 7")
			.anyMatch((line) -> line.contains(" close"));
		assertThat(without).contains("cached " + (setup == Setup.SECOND_LEVEL_CACHE));
		assertThat(without.contains("replica connect")).isEqualTo(setup == Setup.REPLICA);
		assertThat(without.contains("tenant connect")).isEqualTo(setup == Setup.TENANT_ROUTER);
	}

	@Test
	void underOpenInViewTheReloadMakesADifference() {
		assertThat(trace(Setup.POOL, 2, Request::waitForAnotherWriter)).contains("changes after the wait 2");
		assertThat(trace(Setup.POOL, 2, Request::waitForAnotherWriter, NO_RELOAD)).contains("changes after the wait 1");
	}

	@Test
	void requestStallsThePoolOnlyUnderOpenInView() {
		assertThat(trace(Setup.POOL, Request::waitForAnotherWriter)).contains("stalled");
		assertThat(trace(Setup.POOL, Request::waitForAnotherWriter, NO_VIEW)).contains("changes after the wait 2");
	}

	@Test
	void nestedLockInsideATransactionReloads() {
		assertReloads((request) -> request.baskets.underAnotherLock(request::readAndChange));
	}

	@Test
	void lockInsideAMethodThatOnlySupportsTransactionsReloads() {
		assertReloads((request) -> request.baskets.withSupports(() -> {
			request.entities.find(Basket.class, 1L);
			request.locks.execute(LockSpec.of("basket", 1), (lease) -> request.entities.find(Basket.class, 1L));
		}));
	}

	private static void assertReloads(Consumer<Request> work) {
		assertThat(queries(trace(Setup.POOL, work, NO_VIEW)))
			.isGreaterThan(queries(trace(Setup.POOL, work, NO_VIEW, NO_RELOAD)));
	}

	private static long queries(List<String> trace) {
		return trace.stream().filter((line) -> line.contains("prepareStatement select")).count();
	}

	private static List<String> trace(Setup setup, Consumer<Request> work, String... properties) {
		// With one connection, a waiter that keeps it stalls the pool
		return trace(setup, 1, work, properties);
	}

	private static List<String> trace(Setup setup, int connections, Consumer<Request> work, String... properties) {
		List<String> trace = new ArrayList<>();
		try (HikariDataSource pool = new HikariDataSource()) {
			pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
			pool.setMaximumPoolSize(connections);
			new WebApplicationContextRunner().withUserConfiguration(Application.class)
				.withBean(DataSource.class, () -> dataSource(setup, pool, trace))
				.withPropertyValues("distributed-lock.store=memory", "distributed-lock.wait-time=60s",
						"spring.cache.type=simple", "spring.jpa.hibernate.ddl-auto=create",
						"spring.jpa.properties.hibernate.cache.region.factory_class="
								+ SecondLevelCache.class.getName(),
						"spring.jpa.properties.hibernate.cache.use_second_level_cache="
								+ (setup == Setup.SECOND_LEVEL_CACHE))
				.withPropertyValues(properties)
				.run((context) -> {
					Baskets baskets = context.getBean(Baskets.class);
					baskets.create(1);
					trace.clear();
					Runnable request = () -> work.accept(new Request(baskets, context.getBean(EntityManager.class),
							context.getBean(LockTemplate.class), trace));
					MockMvcBuilders.webAppContextSetup(context)
						.build()
						.perform(MockMvcRequestBuilders.post("/").requestAttr("work", request))
						.andExpect(MockMvcResultMatchers.status().isOk());
				});
		}
		return trace;
	}

	private static DataSource dataSource(Setup setup, DataSource pool, List<String> trace) {
		DataSource primary = recorded("primary", pool, trace);
		return switch (setup) {
			case POOL, SECOND_LEVEL_CACHE -> primary;
			case REPLICA -> {
				LazyConnectionDataSourceProxy router = new LazyConnectionDataSourceProxy(primary);
				router.setReadOnlyDataSource(recorded("replica", pool, trace));
				yield router;
			}
			case TENANT_ROUTER -> {
				AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

					@Override
					protected Object determineCurrentLookupKey() {
						return "acme";
					}

				};
				router.setTargetDataSources(Map.of("acme", recorded("tenant", pool, trace)));
				yield router;
			}
		};
	}

	private static DataSource recorded(String name, DataSource pool, List<String> trace) {
		Thread request = Thread.currentThread();
		return new DelegatingDataSource(pool) {

			@Override
			public Connection getConnection() throws SQLException {
				if (!Thread.currentThread().equals(request)) {
					return super.getConnection();
				}
				trace.add(name + " connect");
				ProxyFactory connection = new ProxyFactory(super.getConnection());
				connection.addAdvice((MethodInterceptor) (call) -> {
					if (call.getMethod().getDeclaringClass() != Wrapper.class
							&& !ReflectionUtils.isObjectMethod(call.getMethod())) {
						Object argument = (call.getArguments().length > 0) ? call.getArguments()[0] : "";
						trace.add(name + " " + call.getMethod().getName() + " " + argument);
					}
					return call.proceed();
				});
				return (Connection) connection.getProxy();
			}

		};
	}

	enum Setup {

		POOL, SECOND_LEVEL_CACHE, REPLICA, TENANT_ROUTER

	}

	private record Request(Baskets baskets, EntityManager entities, LockTemplate locks, List<String> trace) {

		void lockBeforeTransactions() {
			this.trace
				.add("results " + List.of(this.baskets.size(1), this.baskets.change(1), this.baskets.changeForTenant(1),
						this.baskets.filteredSize(1), this.baskets.cachedSize(1), this.baskets.cachedSize(1)));
			this.trace.add("cached " + this.entities.getEntityManagerFactory().getCache().contains(Basket.class, 1L));
			// Nested locks, between two transactions
			this.locks.executeWithoutResult(LockSpec.of("customer"), (lease) -> readAndChange());
			this.baskets.underBothLocks(() -> this.entities.find(Basket.class, 1L).changes++);
			// A read without a transaction
			this.entities.find(Basket.class, 1L);
			this.baskets.change(1);
			waitForAnotherWriter();
		}

		void readAndChange() {
			this.baskets.size(1);
			this.baskets.change(1);
		}

		void waitForAnotherWriter() {
			this.baskets.size(1);
			CompletableFuture<LockLease> held = new CompletableFuture<>();
			CompletableFuture<Void> writer = CompletableFuture
				.runAsync(() -> this.locks.executeWithoutResult(LockSpec.of("basket", 1), (lease) -> {
					held.complete(lease);
					await().atMost(Duration.ofMinutes(1)).until(() -> this.locks.activity(0).waiting() == 1);
					this.baskets.change(1);
				}));
			assertThat(held).succeedsWithin(Duration.ofMinutes(1));
			try {
				this.trace.add("changes after the wait " + this.baskets.change(1));
				writer.join();
			}
			catch (ConnectionPoolStallException ex) {
				this.trace.add("stalled");
			}
		}

	}

	@EnableAutoConfiguration
	@EnableCaching
	@Import({ Baskets.class, Controller.class })
	static class Application {

	}

	@RestController
	static class Controller {

		@PostMapping("/")
		void serve(@RequestAttribute Runnable work) {
			work.run();
		}

	}

}

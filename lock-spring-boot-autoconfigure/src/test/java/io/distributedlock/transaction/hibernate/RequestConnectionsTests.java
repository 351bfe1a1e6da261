package io.distributedlock.transaction.hibernate;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Phaser;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that a request under open-in-view keeps its connection. It sets its tenant only
 * once, in a variable of its database session.
 */
@Timeout(60)
@Tag("internals")
class RequestConnectionsTests extends AbstractJpaTests {

	private static final String OWN = "own tenant";

	private static final String FOREIGN = "foreign tenant";

	private static final LockSpec INVOICES = LockSpec.of("invoices").withWaitTime(Duration.ofSeconds(30));

	@AutoClose
	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	@AutoClose("shutdownNow")
	private final ExecutorService threads = Executors.newCachedThreadPool();

	private EntityManagerFactory factory = FACTORY;

	@ParameterizedTest
	@CsvSource({ "true, false", "true, true", "false, false" })
	void requestHasItsTenantUnderFurtherLocks(boolean guard, boolean lazy) {
		start(lazy, "pool-guard=" + guard);
		inView(this.factory, (view) -> {
			logIn(view);
			for (int i = 0; i < 2; i++) {
				assertThat(locked(INVOICES, () -> tenantAfterAnotherRequest(view))).isEqualTo(OWN);
			}
		});
	}

	@Test
	void oneRequestGivesWayInAStallAndAllKeepTheirTenants() {
		start(false);
		Outcomes outcomes = stall(INVOICES, false);
		assertThat(outcomes.failures()).singleElement()
			.isInstanceOf(ConnectionPoolStallException.class)
			.satisfies((stall) -> assertThat(stall).hasMessageContaining("before the request first uses the database"));
		assertThat(outcomes.tenants()).hasSize(POOL.getMaximumPoolSize()).containsOnly(OWN);
	}

	@ParameterizedTest
	@CsvSource({ "false, false", "true, true" })
	@Tag("full")
	void stallOfAnUnwatchedPoolEndsWithTheWaitTime(boolean guard, boolean lazy) {
		start(lazy, "pool-guard=" + guard);
		Outcomes outcomes = stall(INVOICES.withWaitTime(Duration.ofMillis(300)), true);
		assertThat(outcomes.failures()).isNotEmpty().noneMatch(ConnectionPoolStallException.class::isInstance);
		assertThat(outcomes.tenants()).hasSize(POOL.getMaximumPoolSize()).containsOnly(OWN);
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void upFrontReloadKeepsTheConnection(boolean guard) {
		start(false, "pool-guard=" + guard);
		inView(this.factory, (view) -> {
			logIn(view);
			Item early = view.find(Item.class, 1L);
			commit("update Item set stock = 5");
			assertThat(locked(LockSpec.of("item", 1), () -> early.stock)).isEqualTo(5);
			assertThat(tenantAfterAnotherRequest(view)).isEqualTo(OWN);
		});
	}

	@Test
	void lostUpdateGuardKeepsTheConnection() {
		start(true);
		inView(this.factory, (view) -> {
			logIn(view);
			Item early = view.find(Item.class, 1L);
			commit("update Item set stock = 5");
			assertThatExceptionOfType(OptimisticLockingFailureException.class)
				.isThrownBy(() -> locked(INVOICES, () -> transactional(() -> early.stock--)));
			assertThat(tenantAfterAnotherRequest(view)).isEqualTo(OWN);
		});
	}

	@Test
	void connectionThatOnlyAReloadHasTakenIsReturned() {
		start(false);
		inView(this.factory, (view) -> {
			Item early = view.find(Item.class, 1L);
			disconnect(view);
			commit("update Item set stock = 5");
			assertThat(locked(LockSpec.of("item", 1), () -> early.stock)).isEqualTo(5);
			assertThat(POOL.getHikariPoolMXBean().getActiveConnections()).isZero();
		});
	}

	private void start(boolean lazy, String... properties) {
		this.factory = lazy ? unwatchedFactory() : FACTORY;
		TestPropertyValues.of(Stream.of(properties).map("distributed-lock.transaction."::concat))
			.and("distributed-lock.store=memory")
			.applyTo(this.context);
		this.context.registerBean(JpaTransactionManager.class, () -> new JpaTransactionManager(this.factory));
		this.context.register(DistributedLockAutoConfiguration.class);
		this.context.refresh();
	}

	private static EntityManagerFactory unwatchedFactory() {
		return aliasOfFactory(new LazyConnectionDataSourceProxy(POOL));
	}

	/**
	 * Let requests with all connections wait for a lock whose holder then needs one.
	 * @param timesOut whether their waits may end before the holder has seen them all
	 */
	private Outcomes stall(LockSpec spec, boolean timesOut) {
		int size = POOL.getMaximumPoolSize();
		Outcomes outcomes = new Outcomes(new CopyOnWriteArrayList<>(), new CopyOnWriteArrayList<>());
		Phaser connected = new Phaser(size + 1);
		List<CompletableFuture<Void>> requests = new ArrayList<>();
		try (LockLease lease = template().acquire(spec)) {
			for (int i = 0; i < size; i++) {
				requests.add(CompletableFuture.runAsync(() -> request(spec, connected, outcomes), this.threads));
			}
			connected.arriveAndAwaitAdvance();
			Awaitility.await()
				.pollInterval(Duration.ofMillis(10))
				.atMost(Duration.ofSeconds(30))
				.until(() -> timesOut || template().activity(1).waiting() == size);
			commit("set @tenant = 'holder'");
		}
		requests.forEach(CompletableFuture::join);
		return outcomes;
	}

	private void request(LockSpec spec, Phaser connected, Outcomes outcomes) {
		inView(this.factory, (view) -> {
			try {
				logIn(view);
			}
			finally {
				connected.arriveAndAwaitAdvance();
			}
			try {
				outcomes.tenants().add(locked(spec, () -> transactional(() -> tenantOf(view))));
			}
			catch (LockNotAcquiredException ex) {
				outcomes.failures().add(ex);
				outcomes.tenants().add(tenantOf(view));
			}
		});
	}

	/**
	 * Take the connection of the request under its first lock, and set the tenant.
	 */
	private void logIn(EntityManager view) {
		locked(LockSpec.of("login", ownTenant()), () -> setTenant(view));
	}

	private static Object setTenant(EntityManager view) {
		return view.createNativeQuery("select set(@tenant, '%s')".formatted(ownTenant())).getSingleResult();
	}

	/**
	 * HikariCP gives a thread the connection that it has returned last, so the other
	 * request gets that of the view if the view has lost it.
	 */
	private static String tenantAfterAnotherRequest(EntityManager view) {
		commit("set @tenant = 'other'");
		return tenantOf(view);
	}

	private static String tenantOf(EntityManager view) {
		return ownTenant().equals(view.createNativeQuery("select @tenant").getSingleResult()) ? OWN : FOREIGN;
	}

	private static String ownTenant() {
		return Thread.currentThread().getName();
	}

	private <T> T locked(LockSpec spec, Supplier<T> code) {
		return template().execute(spec, (lease) -> code.get());
	}

	private <T> T transactional(Supplier<T> code) {
		return new TransactionTemplate(this.context.getBean(JpaTransactionManager.class))
			.execute((status) -> code.get());
	}

	private LockTemplate template() {
		return this.context.getBean(LockTemplate.class);
	}

	private record Outcomes(List<String> tenants, List<LockNotAcquiredException> failures) {
	}

}

package io.distributedlock.recipes.migration;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.distributedlock.engine.LockTemplate;
import io.distributedlock.recipes.migration.CouponWriters.FirstDeployment;
import io.distributedlock.recipes.migration.CouponWriters.Mistakes;
import io.distributedlock.recipes.migration.CouponWriters.NestedWriter;
import io.distributedlock.recipes.migration.CouponWriters.OldRelease;
import io.distributedlock.recipes.migration.CouponWriters.SecondDeployment;
import io.distributedlock.recipes.migration.OwnAspect.NewTransaction;
import jakarta.persistence.EntityManagerFactory;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.annotation.EnableTransactionManagement;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the migration's step that gives all writers of a table one lock, and lets the
 * writers of neighbouring releases overlap.
 */
@Tag("full")
@Tag("boot-neutral")
class WritersStepIntegrationTests {

	@RegisterExtension
	static final SharedRedis redis = new SharedRedis();

	private static final Duration PATIENCE = Duration.ofMinutes(1);

	private static final Runnable NOTHING = CouponWriters.NOTHING;

	private static AnnotationConfigApplicationContext context;

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private final JdbcTemplate sql = new JdbcTemplate(context.getBean(DataSource.class));

	private final OldRelease old = context.getBean(OldRelease.class);

	private final FirstDeployment first = context.getBean(FirstDeployment.class);

	private final SecondDeployment second = context.getBean(SecondDeployment.class);

	private final NestedWriter nested = context.getBean(NestedWriter.class);

	private final Mistakes mistakes = context.getBean(Mistakes.class);

	@BeforeAll
	static void start() {
		context = redis.newInstance("distributed-lock.wait-time=1m");
		context.registerBean(RedissonClient.class, redis::redisson, (bean) -> bean.setDestroyMethodName(""));
		context.register(Application.class);
		context.refresh();
	}

	@AfterAll
	static void stop() {
		context.close();
	}

	@BeforeEach
	void createCoupons() {
		this.sql.update("delete from coupon");
		this.sql.update("insert into coupon (id, code, active, issued, used, edits, bonus) "
				+ "values (1, 'A', true, 0, 0, 0, 0), (2, 'B', false, 0, 0, 0, 0)");
	}

	@AfterEach
	void stopThreads() {
		this.threads.close();
	}

	@Test
	void locksThatAreTranslatedOneByOneStillLoseAnUpdate() {
		this.mistakes.issueWithATranslatedLock("A", 1, () -> runElsewhere(() -> this.second.use(1, NOTHING)));
		assertThat(writes()).isOne();
	}

	@Test
	void allWritersExcludeEachOtherOnceTheyHaveTheNewLock() {
		Pages.migrationSays("**Give all these writers one new lock**, with one `name` and the row's primary key",
				"Leave the old locks as they are until the second deployment.");
		List<Consumer<Runnable>> writers = Stream.of(this.first, this.second).flatMap(this::writersOf).toList();
		for (Consumer<Runnable> one : writers) {
			for (Consumer<Runnable> other : writers) {
				overlap(one, () -> other.accept(NOTHING));
			}
		}
		assertThat(writes()).isEqualTo(2 * writers.size() * writers.size());
	}

	@Test
	void oldLocksStillExcludeOldInstancesInTheFirstDeployment() {
		overlap((meanwhile) -> this.old.issue("A", 1, meanwhile), () -> this.first.issue("A", 1, NOTHING));
		overlap((meanwhile) -> this.first.use(1, meanwhile), () -> this.old.use(1, NOTHING));
		assertThat(writes()).isEqualTo(4);
	}

	@Test
	void writerOfAnOldInstanceWithAnotherLockIsNotExcludedYet() {
		Pages.migrationSays(
				"Writers that had different locks, or none, exclude each other only once all instances have the new one.");
		this.first.issue("A", 1, this::useOnAnOldInstance);
		assertThat(writes()).isOne();
	}

	@Test
	void updateOfOneRowKeepsItsConditionAndAnOldInstancesChange() {
		Pages.migrationSays("**Turn a bulk update into one locked call for each row, which runs the same `update`** "
				+ "with its condition and the row's id.");
		this.first.addBonus(1, this::useOnAnOldInstance);
		assertThat(writes()).isEqualTo(2);
		this.first.addBonus(2, NOTHING);
		assertThat(writes()).isEqualTo(2);
	}

	@Test
	void jobThatChangesTheEntityUndoesAnOldInstancesChange() {
		Pages.migrationSays("Do not load and change the entity instead");
		this.mistakes.addBonusToTheEntity(1, this::useOnAnOldInstance);
		assertThat(writes()).isOne();
	}

	@Test
	void limitForEachUserHoldsInEachDeployment() {
		Pages.migrationSays("**Keep a new lock for each old one that protects something else**");
		assertThat(couponsAfterTwoClaims(this.old, this.first)).isOne();
		assertThat(couponsAfterTwoClaims(this.first, this.second)).isOne();
		assertThat(couponsAfterTwoClaims(this.second, this.second)).isOne();
	}

	@Test
	void writerThatCallsAnotherDeadlocksWithADirectCall() {
		CompletableFuture<Future<?>> direct = new CompletableFuture<>();
		Future<?> outer = this.threads.submit(() -> this.nested.useAndIssue("A", 1,
				() -> direct.complete(startAndLetWait(() -> this.first.use(1, NOTHING)))));
		await().until(() -> newWaiters() == 1 && oldWaiters() == 1);
		direct.join().cancel(true);
		assertThat(outer).succeedsWithin(PATIENCE);
	}

	@Test
	void callerThatTakesBothOldLocksFirstAvoidsTheDeadlock() {
		Pages.migrationSays("let the outer writer's caller take both old locks first, in the same order as today");
		RLock outer = redis.redisson().getLock("issue:A");
		RLock inner = redis.redisson().getLock("use:1");
		overlap((meanwhile) -> withLock(outer, () -> withLock(inner, () -> this.nested.useAndIssue("A", 1, meanwhile))),
				() -> this.first.use(1, NOTHING));
		assertThat(writes()).isEqualTo(3);
	}

	private Stream<Consumer<Runnable>> writersOf(CouponWriters release) {
		return Stream.of((meanwhile) -> release.issue("A", 1, meanwhile), (meanwhile) -> release.use(1, meanwhile),
				(meanwhile) -> release.edit(1, meanwhile), (meanwhile) -> release.addBonus(1, meanwhile));
	}

	private int couponsAfterTwoClaims(CouponWriters one, CouponWriters other) {
		this.sql.update("update coupon set owner = null");
		overlap((meanwhile) -> one.claim("ann", 1, meanwhile), () -> other.claim("ann", 2, NOTHING));
		return this.sql.queryForObject("select count(owner) from coupon", Integer.class);
	}

	/**
	 * Start the rival just before the writer writes, and wait for both.
	 */
	private void overlap(Consumer<Runnable> writer, Runnable rival) {
		AtomicReference<Future<?>> started = new AtomicReference<>();
		writer.accept(() -> started.set(startAndLetWait(rival)));
		assertThat(started.get()).succeedsWithin(PATIENCE);
	}

	/**
	 * Start a call, and return when it waits for a lock or has ended.
	 */
	private Future<?> startAndLetWait(Runnable call) {
		Future<?> result = this.threads.submit(call);
		await().until(() -> result.isDone() || newWaiters() + oldWaiters() > 0);
		return result;
	}

	private void useOnAnOldInstance() {
		runElsewhere(() -> this.old.use(1, NOTHING));
	}

	private void runElsewhere(Runnable call) {
		assertThat(this.threads.submit(call)).succeedsWithin(PATIENCE);
	}

	private int writes() {
		return this.sql.queryForObject("select sum(issued + used + edits + bonus) from coupon", Integer.class);
	}

	private static void withLock(RLock lock, Runnable work) {
		lock.lock();
		try {
			work.run();
		}
		finally {
			lock.unlock();
		}
	}

	private static long newWaiters() {
		return context.getBean(LockTemplate.class).activity(1).waiting();
	}

	private static int oldWaiters() {
		return context.getBean(OldCouponLocks.class).waiters();
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(5)).atMost(PATIENCE);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	@Import({ OldCouponLocks.class, NewTransaction.class, OldRelease.class, FirstDeployment.class,
			SecondDeployment.class, NestedWriter.class, Mistakes.class })
	static class Application {

		@Bean
		EmbeddedDatabase database() {
			return new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2).generateUniqueName(true).build();
		}

		@Bean
		LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource database) {
			LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
			factory.setDataSource(database);
			factory.setManagedTypes(PersistenceManagedTypes.of(Coupon.class.getName()));
			factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
			factory.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", "create"));
			return factory;
		}

		@Bean
		JpaTransactionManager transactionManager(EntityManagerFactory factory) {
			return new JpaTransactionManager(factory);
		}

	}

}

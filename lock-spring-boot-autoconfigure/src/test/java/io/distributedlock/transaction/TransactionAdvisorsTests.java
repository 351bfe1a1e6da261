package io.distributedlock.transaction;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Properties;
import java.util.UUID;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.test.TestLocksAutoConfiguration;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

import org.springframework.aop.Advisor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.NameMatchMethodPointcut;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Role;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.NameMatchTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.reactive.AbstractReactiveTransactionManager;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for applications that set up the advice for transactions themselves.
 */
@Tag("internals")
class TransactionAdvisorsTests {

	private static final Runnable COMMIT = () -> {
	};

	private static final Runnable ROLL_BACK = () -> TransactionAspectSupport.currentTransactionStatus()
		.setRollbackOnly();

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	@AfterEach
	void stop() {
		this.context.close();
	}

	@ParameterizedTest
	@ValueSource(classes = { ByPointcut.class, SecondSource.class })
	void onceForAllowsARepeatAfterARollback(Class<?> transactions) {
		Orders orders = start(Database.class, transactions);
		orders.order(1, ROLL_BACK);
		orders.order(1, COMMIT);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> orders.order(1, COMMIT));
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void onceForAllowsARepeatAfterAReactiveRollback() {
		Orders orders = start(ReactiveTransactions.class, ByPointcut.class);
		ReactiveTransactions transactions = this.context.getBean(ReactiveTransactions.class);
		orders.orderLater(1, () -> transactions.latest.setRollbackOnly()).block();
		orders.orderLater(1, COMMIT).block();
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> orders.orderLater(1, COMMIT).block());
	}

	@Test
	void onceForKnowsThatANewTransactionOutlastsTheRollbackOfItsCaller() {
		Orders orders = start(Database.class, ByPointcut.class);
		new TransactionTemplate(this.context.getBean(PlatformTransactionManager.class))
			.executeWithoutResult((caller) -> {
				orders.orderAlone(1);
				caller.setRollbackOnly();
			});
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> orders.orderAlone(1));
	}

	@Test
	void onceForIgnoresTheRollbackOfAnOverloadWhoseTransactionHasTheSameName() {
		Orders orders = start(Database.class, Annotations.class);
		orders.ship(1, () -> orders.ship(ROLL_BACK));
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> orders.ship(1, COMMIT));
	}

	@Test
	void messagesNameTheOrderIfTheOwnTransactionBeginsBeforeTheLock() {
		String page = "docs/reference/transactions.md";
		String link = page + "#a-transaction-that-begins-before-the-lock";
		Orders orders = start(Database.class, Early.class);
		assertThat(this.log.warnings()).isEmpty();
		assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(orders::count)
			.withMessageContainingAll("protects no data", "'distributed-lock.advisor-order'", link);
		assertThatIllegalStateException().isThrownBy(orders::pay)
			.withMessageContainingAll("is fenced", "'distributed-lock.advisor-order'", link);
		assertThat(Path.of("..", page)).content(StandardCharsets.UTF_8)
			.contains("`distributed-lock.advisor-order`", "BeanNameAutoProxyCreator");
	}

	@Test
	void transactionWithAHigherOrderBeginsInsideTheLock() {
		TestPropertyValues.of("distributed-lock.advisor-order=" + Integer.MIN_VALUE).applyTo(this.context);
		Orders orders = start(Database.class, Early.class);
		orders.count();
		orders.pay();
		assertThat(this.log.warnings()).isEmpty();
	}

	private Orders start(Class<?>... beans) {
		this.context.register(beans);
		this.context.register(Orders.class, TestLocksAutoConfiguration.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		return this.context.getBean(Orders.class);
	}

	static class Orders {

		@DistributedLock(name = "order", key = "#id", onceFor = "1m")
		@Transactional
		void order(int id, Runnable end) {
			end.run();
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "1m")
		Mono<Void> orderLater(int id, Runnable end) {
			return Mono.fromRunnable(end);
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "1m")
		void orderAlone(int id) {
		}

		@DistributedLock(name = "shipment", key = "#id", onceFor = "1m")
		void ship(int id, Runnable step) {
			step.run();
		}

		@Transactional
		void ship(Runnable end) {
			end.run();
		}

		@DistributedLock(name = "count")
		@Transactional(isolation = Isolation.REPEATABLE_READ)
		void count() {
		}

		@DistributedLock(name = "payment", fenced = true)
		@Transactional
		void pay() {
		}

	}

	static class Database {

		@Bean
		PlatformTransactionManager transactionManager() {
			return new DataSourceTransactionManager(
					new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1"));
		}

	}

	@EnableTransactionManagement
	static class Annotations {

	}

	@EnableTransactionManagement(order = 0)
	static class Early {

	}

	@EnableTransactionManagement
	static class SecondSource {

		@Bean
		TransactionAttributeSource secondSource() {
			return new NameMatchTransactionAttributeSource();
		}

	}

	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static class ByPointcut {

		@Bean
		@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
		static Advisor transactionAdvisor(BeanFactory beans) {
			Properties attributes = new Properties();
			attributes.setProperty("*", "PROPAGATION_REQUIRED");
			attributes.setProperty("orderAlone", "PROPAGATION_REQUIRES_NEW");
			TransactionInterceptor advice = new TransactionInterceptor();
			advice.setTransactionAttributes(attributes);
			advice.setBeanFactory(beans);
			return new DefaultPointcutAdvisor(new NameMatchMethodPointcut().addMethodName("order*"), advice);
		}

	}

	/**
	 * Reactive transactions without a database.
	 */
	static class ReactiveTransactions extends AbstractReactiveTransactionManager {

		private transient TransactionExecution latest;

		ReactiveTransactions() {
			addListener(new TransactionExecutionListener() {

				@Override
				public void beforeBegin(TransactionExecution transaction) {
					ReactiveTransactions.this.latest = transaction;
				}

			});
		}

		@Override
		protected Object doGetTransaction(TransactionSynchronizationManager manager) {
			return new Object();
		}

		@Override
		protected Mono<Void> doBegin(TransactionSynchronizationManager manager, Object transaction,
				TransactionDefinition definition) {
			return Mono.empty();
		}

		@Override
		protected Mono<Void> doCommit(TransactionSynchronizationManager manager, GenericReactiveTransaction status) {
			return Mono.empty();
		}

		@Override
		protected Mono<Void> doRollback(TransactionSynchronizationManager manager, GenericReactiveTransaction status) {
			return Mono.empty();
		}

	}

}

package io.distributedlock.interceptor.remedies;

import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import jakarta.annotation.PostConstruct;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.PriorityOrdered;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the remedies for a method that no proxy would lock. Other beans must start and
 * work as before.
 */
@Tag("full")
class ProxyRemediesTests {

	@RegisterExtension
	private final Installation installation = new Installation();

	private final Journal journal = this.installation.journal;

	@Test
	void initializerTakesItsLockItselfAndStillRunsBeforeTheJobs() {
		assertThat(this.installation.refusalOf(AnnotatedInitializer.class))
			.endsWith("Remove the annotation, and take the same lock with LockOperations inside the method.");

		Stock otherInstance = this.installation.start(Stock.class).getBean(Stock.class);
		assertThat(
				this.journal.excludes(() -> this.installation.start(Scheduling.class, Payouts.class, Initializer.class),
						otherInstance::refillAll))
			.isTrue();
		Awaitility.await().atMost(Installation.PATIENCE).until(() -> this.journal.entries().contains("paid out"));
		assertThat(this.journal.entries()).startsWith("loaded");
	}

	@Test
	void interfaceDeclaresTheMethodAndOtherBeansKeepTheirProxies() {
		this.installation.set("spring.aop.proxy-target-class=false");
		assertThat(this.installation.refusalOf(UndeclaredSales.class))
			.endsWith("without the lock. Declare the method in an interface that the bean implements.");

		ApplicationContext instance = this.installation.start(DeclaredSales.class, DailyLimits.class, Stock.class);
		assertThat(
				this.journal.excludes(instance.getBean(Selling.class)::sell, instance.getBean(Stock.class)::refillAll))
			.isTrue();
		assertThat(instance.getBean(Limits.class).limit()).isEqualTo(500);
	}

	@Test
	void postProcessorAsksForItsBeanLater() {
		assertThat(this.installation.refusalOf(EagerPostProcessor.class, Stock.class)).contains(
				"make its @Bean method static, and let it get this bean from an ObjectProvider when it needs it.");

		ApplicationContext instance = this.installation.start(PatientPostProcessor.class, Stock.class);
		Stock ofPostProcessor = instance.getBean(Auditor.class).stock().get();
		assertThat(this.journal.excludes(ofPostProcessor::refillAll, instance.getBean(Stock.class)::refillAll))
			.isTrue();
	}

	@Test
	void methodThatIsNoLongerFinalSeesTheFieldsOfItsBean() {
		assertThat(this.installation.warningOf(FinalGetter.class)).endsWith(
				"Remove final (in Kotlin, make the members and their classes open), or move them to another bean.");

		ApplicationContext instance = this.installation.start(OpenGetter.class, Stock.class);
		OpenGetter sales = instance.getBean(OpenGetter.class);
		assertThat(sales.limit()).isEqualTo(500);
		assertThat(this.journal.excludes(sales::sell, instance.getBean(Stock.class)::refillAll)).isTrue();
	}

	@Test
	void lockMovesFromTheBeanMethodToTheFunction() {
		assertThat(this.installation.refusalOf(FunctionBean.class))
			.endsWith("Move the lock from the @Bean method to the method that does the work. "
					+ "For a function bean, write a class that implements Consumer, Function or Supplier, and "
					+ "annotate its method.");

		ApplicationContext instance = this.installation.start(SaleConsumer.class, Stock.class);
		Consumer<String> consumer = instance.getBean(SaleConsumer.class);
		assertThat(this.journal.excludes(() -> consumer.accept("tea"), instance.getBean(Stock.class)::refillAll))
			.isTrue();
	}

	static class AnnotatedInitializer {

		@PostConstruct
		@DistributedLock(name = "stock")
		void load() {
		}

	}

	static class Initializer extends Writer {

		@Autowired
		LockOperations locks;

		@PostConstruct
		void load() {
			this.locks.executeWithoutResult(LockSpec.of("stock"), (lease) -> this.journal.write("loaded"));
		}

	}

	static class Payouts extends Writer {

		@Scheduled(fixedDelay = 1, timeUnit = TimeUnit.DAYS)
		void pay() {
			this.journal.write("paid out");
		}

	}

	interface Selling {

		void sell();

	}

	static class UndeclaredSales implements Runnable {

		@Override
		public void run() {
		}

		@DistributedLock(name = "stock")
		void sell() {
		}

	}

	static class DeclaredSales extends Writer implements Runnable, Selling {

		@Override
		public void run() {
		}

		@Override
		@DistributedLock(name = "stock")
		public void sell() {
			this.journal.write("sold");
		}

	}

	interface Limits {

		int limit();

		void save();

	}

	/**
	 * A class-based proxy would answer with the limit 0.
	 */
	static class DailyLimits implements Limits {

		private int limit = 500;

		@Override
		public final int limit() {
			return this.limit;
		}

		@Override
		@Transactional
		public void save() {
		}

	}

	record Auditor(Supplier<Stock> stock) implements BeanPostProcessor, PriorityOrdered {

		@Override
		public int getOrder() {
			return 0;
		}

	}

	static class EagerPostProcessor {

		@Bean
		Auditor auditor(Stock stock) {
			return new Auditor(() -> stock);
		}

	}

	static class PatientPostProcessor {

		@Bean
		static Auditor auditor(ObjectProvider<Stock> stock) {
			return new Auditor(stock::getObject);
		}

	}

	static class FinalGetter {

		private int limit = 500;

		final int limit() {
			return this.limit;
		}

		@DistributedLock(name = "stock")
		void sell() {
		}

	}

	static class OpenGetter extends Writer {

		private int limit = 500;

		int limit() {
			return this.limit;
		}

		@DistributedLock(name = "stock")
		void sell() {
			this.journal.write("sold");
		}

	}

	static class FunctionBean {

		@Bean
		@DistributedLock(name = "stock")
		Consumer<String> sales(Journal journal) {
			return (sku) -> journal.write("sold " + sku);
		}

	}

	static class SaleConsumer extends Writer implements Consumer<String> {

		@Override
		@DistributedLock(name = "stock")
		public void accept(String sku) {
			this.journal.write("sold " + sku);
		}

	}

}

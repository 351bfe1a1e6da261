package io.distributedlock.interceptor.remedies;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockAlreadyHeldException;
import io.distributedlock.LockMode;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnStoreFailure;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Follows the remedies that change a method's result, its thread or the extent of its
 * lock. The work must stay under the lock and in its transaction.
 */
@Tag("full")
class ThreadRemediesTests {

	@RegisterExtension
	private final Installation installation = new Installation();

	private final Journal journal = this.installation.journal;

	@Test
	void fencedMethodBecomesBlockingAndAnotherBeanCallsItOnAnExecutor() {
		assertThat(this.installation.refusalOf(FencedFuture.class))
			.endsWith("Make the method blocking, and leave its lock and its transaction on "
					+ "it. If callers must not wait, let another bean call it on an executor, and pass any tenant "
					+ "or user to that thread.");

		ApplicationContext instance = this.installation.start(Wallet.class, Payments.class);
		Payments payments = instance.getBean(Payments.class);
		assertThat(this.journal.excludes(() -> payments.pay("rent").join(), instance.getBean(Wallet.class)::deposit))
			.isTrue();
		assertThatException().isThrownBy(payments.pay(Journal.FAULTY)::join)
			.withCauseInstanceOf(ArithmeticException.class);
		assertThat(this.journal.entries()).containsExactly("paid rent", "deposited");
	}

	@Test
	void fencedMethodThatMustOutlastAnOutageIsLedToTheRecipe() {
		assertThat(this.installation.refusalOf(FencedButUnlocked.class))
			.endsWith("let every writer take a row lock instead, as in docs/overload.md#selling-without-redis.");
		assertThat(Path.of("../docs/overload.md")).content(StandardCharsets.UTF_8)
			.contains("## Selling without Redis\n");
	}

	@Test
	void blockingMethodOnAnEventLoopMovesToAnotherSchedulerAndKeepsItsTransaction() {
		ApplicationContext instance = this.installation.start(Sales.class, Stock.class);
		Sales sales = instance.getBean(Sales.class);
		assertThatIllegalStateException().isThrownBy(() -> runOn(Schedulers.parallel(), () -> sales.sell("tea")))
			.withMessageEndingWith("If the locked method blocks, as with JDBC, leave it as it is, and "
					+ "call it on Schedulers.boundedElastic(). Otherwise, let it return a Mono or Flux.");
		LockOperations locks = instance.getBean(LockOperations.class);
		assertThatIllegalStateException()
			.isThrownBy(() -> runOn(Schedulers.parallel(), () -> locks.acquire(LockSpec.of("stock"))))
			.withMessageContaining("If the locked code blocks, as with JDBC, call it on Schedulers.boundedElastic().");

		Runnable sale = () -> runOn(Schedulers.boundedElastic(), () -> sales.sell("tea"));
		assertThat(this.journal.excludes(sale, () -> instance.getBean(Stock.class).refill("tea"))).isTrue();
		assertThatExceptionOfType(ArithmeticException.class)
			.isThrownBy(() -> runOn(Schedulers.boundedElastic(), () -> sales.sell(Journal.FAULTY)));
		assertThat(this.journal.entries()).containsExactly("sold tea", "refilled tea");
	}

	@Test
	void monoAroundJdbcWouldWriteOutsideItsTransaction() {
		SalesInAMono sales = this.installation.startDespiteWarnings(SalesInAMono.class).getBean(SalesInAMono.class);
		assertThatExceptionOfType(ArithmeticException.class)
			.isThrownBy(() -> sales.sell(Journal.FAULTY).block(Installation.PATIENCE));
		assertThat(this.journal.entries()).containsExactly("sold faulty");
	}

	@Test
	void lazyResultsBecomeAListAndACompletableFuture() {
		assertThat(this.installation.refusalOf(LazyStream.class))
			.endsWith("Return its content, such as a List, or lock the method that uses it.");
		assertThat(this.installation.refusalOf(PlainFuture.class)).endsWith("Return a CompletableFuture.");

		ApplicationContext instance = this.installation.start(CompleteResults.class, Stock.class);
		CompleteResults results = instance.getBean(CompleteResults.class);
		Stock stock = instance.getBean(Stock.class);
		assertThat(this.journal.excludes(results::list, stock::refillAll)).isTrue();
		assertThat(this.journal.excludes(() -> results.future().join(), stock::refillAll)).isTrue();
	}

	@Test
	void readerThatCallsAWriterBecomesExclusive() {
		ApplicationContext instance = this.installation.start(Seats.class, Bookings.class);
		Bookings bookings = instance.getBean(Bookings.class);
		assertThatExceptionOfType(LockAlreadyHeldException.class).isThrownBy(bookings::bookAsReader)
			.withMessageContaining("Make the outer section exclusive.");

		assertThat(this.journal.excludes(bookings::bookExclusively, bookings::bookExclusively)).isTrue();
		assertThat(this.journal.entries()).containsExactly("booked");
	}

	@Test
	void readerThatReleasesItsLockReadsAgainUnderTheNewOne() {
		ApplicationContext instance = this.installation.start(Seats.class, Bookings.class);
		Bookings bookings = instance.getBean(Bookings.class);
		assertThatExceptionOfType(LockAlreadyHeldException.class).isThrownBy(bookings::bookAsReader)
			.withMessageEndingWith("Or release the shared lock first (a transaction keeps it until its "
					+ "end), and read the data again under the new lock.");

		Seats seats = instance.getBean(Seats.class);
		assertThat(seats.isFree()).isTrue();
		bookings.bookExclusively();
		seats.bookIfFree();
		assertThat(this.journal.entries()).containsExactly("booked");
	}

	@Test
	void sectionThatIsNotReentrantEndsAndTheNextReadsAgain() {
		ApplicationContext instance = this.installation.start(Seats.class, Bookings.class);
		Bookings bookings = instance.getBean(Bookings.class);
		assertThatExceptionOfType(LockAlreadyHeldException.class).isThrownBy(bookings::bookWithoutReentry)
			.withMessageEndingWith("End the outer section first, and read its data again under the new lock. "
					+ "If the inner code may run in the middle of the outer, allow the lock to be reentrant in both places.");

		bookings.bookExclusively();
		instance.getBean(Seats.class).bookIfFree();
		assertThat(this.journal.entries()).containsExactly("booked");
	}

	private static void runOn(Scheduler scheduler, Runnable call) {
		Mono.fromRunnable(call).subscribeOn(scheduler).block(Installation.PATIENCE);
	}

	static class FencedFuture {

		@DistributedLock(name = "wallet", fenced = true)
		@Transactional
		CompletableFuture<Void> pay(String purpose) {
			return CompletableFuture.completedFuture(null);
		}

	}

	static class FencedButUnlocked {

		@DistributedLock(name = "wallet", fenced = true, onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		@Transactional
		void pay() {
		}

	}

	static class Wallet extends Writer {

		@DistributedLock(name = "wallet", fenced = true)
		@Transactional
		void pay(String purpose) {
			this.journal.write("paid " + purpose);
		}

		@DistributedLock(name = "wallet", fenced = true)
		@Transactional
		void deposit() {
			this.journal.write("deposited");
		}

	}

	static class Payments {

		@Autowired
		Wallet wallet;

		CompletableFuture<Void> pay(String purpose) {
			return CompletableFuture.runAsync(() -> this.wallet.pay(purpose), new SimpleAsyncTaskExecutor());
		}

	}

	static class Sales extends Writer {

		@DistributedLock(name = "stock", key = "#sku", onceFor = "1h")
		@Transactional
		void sell(String sku) {
			this.journal.write("sold " + sku);
		}

	}

	static class SalesInAMono extends Writer {

		@DistributedLock(name = "stock")
		@Transactional
		Mono<Void> sell(String sku) {
			return Mono.fromRunnable(() -> this.journal.write("sold " + sku));
		}

	}

	static class LazyStream {

		@DistributedLock(name = "stock")
		Stream<String> stream() {
			return Stream.of("tea");
		}

	}

	static class PlainFuture {

		@DistributedLock(name = "stock")
		Future<String> future() {
			return new FutureTask<>(() -> "tea");
		}

	}

	static class CompleteResults extends Writer {

		@DistributedLock(name = "stock")
		List<String> list() {
			return Stream.of("tea").map(this::sell).toList();
		}

		@DistributedLock(name = "stock")
		CompletableFuture<String> future() {
			return CompletableFuture.supplyAsync(() -> sell("tea"), new SimpleAsyncTaskExecutor());
		}

		private String sell(String sku) {
			this.journal.write("sold " + sku);
			return sku;
		}

	}

	static class Seats extends Writer {

		@DistributedLock(name = "seat", mode = LockMode.SHARED)
		boolean isFree() {
			return this.journal.entries().isEmpty();
		}

		@DistributedLock(name = "seat")
		void book() {
			this.journal.write("booked");
		}

		@DistributedLock(name = "seat")
		void bookIfFree() {
			if (this.journal.entries().isEmpty()) {
				this.journal.write("booked");
			}
		}

	}

	static class Bookings {

		@Autowired
		Seats seats;

		@DistributedLock(name = "seat", mode = LockMode.SHARED)
		void bookAsReader() {
			bookIfFree();
		}

		@DistributedLock(name = "seat", reentrant = false)
		void bookWithoutReentry() {
			this.seats.book();
		}

		@DistributedLock(name = "seat")
		void bookExclusively() {
			bookIfFree();
		}

		private void bookIfFree() {
			if (this.seats.isFree()) {
				this.seats.book();
			}
		}

	}

}

package io.distributedlock.interceptor;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockLostException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.OnContention;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.test.TestLocks;
import io.distributedlock.test.TestLocksAutoConfiguration;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

import org.springframework.aot.generate.GenerationContext;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.factory.aot.BeanRegistrationCode;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests keys that a call may lack, as in <code>#coupon ?: {}</code>.
 */
class OptionalKeysTests {

	private static final Duration TIMEOUT = Duration.ofSeconds(30);

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	@AfterEach
	void stop() {
		this.context.close();
	}

	@Test
	void callTakesTheOptionalLockOnlyIfItHasItsKey() {
		Checkout checkout = start(Checkout.class);
		assertThat(checkout.place(new Cart(List.of(1L), "A"), null)).containsExactly("coupon::A", "product::1");
		assertThat(checkout.place(new Cart(List.of(2L, 1L), null), null)).containsExactly("product::1", "product::2");
		assertThat(checkout.place(new Cart(List.of(1L), ""), null)).containsExactly("product::1");
		locks().verifyNoneHeld();
	}

	@Test
	void joinedKeyListAndOptionalCanBeMissing() {
		Checkout checkout = start(Checkout.class);
		assertThat(checkout.withGifts("acme", null, null, Optional.empty(), null)).containsExactly("order");
		assertThat(checkout.withGifts("acme", null, List.of(), Optional.empty(), null)).containsExactly("order");
		assertThat(checkout.withGifts("acme", 1L, List.of(2L, 3L), Optional.of(4L), null))
			.containsExactly("card::acme:1", "gift::2", "gift::3", "order", "wrapping::4");
	}

	@Test
	void emptyCartIsRefusedEvenWithACoupon() {
		Checkout checkout = start(Checkout.class);
		assertThatExceptionOfType(InvalidLockKeyException.class)
			.isThrownBy(() -> checkout.place(new Cart(List.of(), "A"), null))
			.withMessageContaining("'#cart.products'");
	}

	@Test
	void invalidKeyDoesNotCountAsMissing() {
		Checkout checkout = start(Checkout.class);
		assertThatExceptionOfType(InvalidLockKeyException.class)
			.isThrownBy(() -> checkout.place(new Cart(List.of(1L), " "), null));
		assertThatExceptionOfType(InvalidLockKeyException.class)
			.isThrownBy(() -> checkout.withGifts("acme", null, Arrays.asList(2L, null), Optional.empty(), null));
	}

	@Test
	void callWithoutAnyLockIsRefused() {
		Checkout checkout = start(Checkout.class);
		assertThat(checkout.alone(7L, null)).isEqualTo("coupon::7");
		assertThat(checkout.either(null, 7L, null)).containsExactly("coupon::7");
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> checkout.alone(null, null))
			.withMessageContaining("An optional key needs another lock beside it");
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> checkout.either(null, null, null))
			.withMessageContaining("An optional key needs another lock beside it");
	}

	@Test
	void disablingTheOtherLockDoesNotStopTheCallsWithoutAKey() {
		TestPropertyValues.of("distributed-lock.locks.product.enabled=false").applyTo(this.context);
		Checkout checkout = start(Checkout.class);
		assertThat(checkout.place(new Cart(List.of(1L), null), null)).isEmpty();
		assertThat(checkout.place(new Cart(List.of(1L), "A"), null)).containsExactly("coupon::A");
	}

	@Test
	void eachBusyLockHasItsOwnFallback() {
		Checkout checkout = start(Checkout.class);
		locks().holdElsewhere("coupon::7");
		assertThat(checkout.withFallbacks(7L)).isEqualTo("the coupon is busy");
		assertThat(checkout.withFallbacks(null)).isEqualTo("placed");
		locks().holdElsewhere("order");
		assertThat(checkout.withFallbacks(null)).isEqualTo("the order is busy");
	}

	@Test
	void strictestAnswerToAnOutageAppliesWithoutTheKey() {
		Checkout checkout = start(Checkout.class);
		locks().outage();
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> checkout.inAnOutage(null));
	}

	@Test
	void publisherAndFutureHoldTheirLocksUntilTheyEnd() throws Exception {
		Checkout checkout = start(Checkout.class);
		Mono<List<String>> held = Mono.fromSupplier(this::held);
		assertThat(checkout.reactive(null, held).block(TIMEOUT)).containsExactly("order");
		assertThat(checkout.reactive(7L, held).block(TIMEOUT)).containsExactly("coupon::7", "order");
		CompletableFuture<String> work = new CompletableFuture<>();
		CompletableFuture<String> call = checkout.asynchronous(null, work);
		assertThat(held()).containsExactly("order");
		work.complete("placed");
		assertThat(call.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isEqualTo("placed");
		assertThat(held()).isEmpty();
	}

	@Test
	void onceForOfAnotherLockSeesDuplicatesWithAndWithoutTheKey() {
		Checkout checkout = start(Checkout.class);
		checkout.once("first", null);
		checkout.once("second", 7L);
		checkout.once("third", 7L);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> checkout.once("first", 7L));
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> checkout.once("second", null));
	}

	@Test
	void keyForOnceForOrOfAJobCannotBeMissing() {
		Checkout checkout = start(Checkout.class);
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> checkout.onceByOptionalKey(null))
			.withMessageContaining("cannot be optional");
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> checkout.jobByOptionalKey(null))
			.withMessageContaining("cannot be optional");
	}

	@Test
	void jobMayHaveAnOptionalSecondLock() {
		assertThat(start(Checkout.class).job("acme", null, null)).containsExactly("billing::acme");
	}

	@Test
	void fenceCoversTheLocksThatACallHas() {
		this.context.register(Database.class);
		Fenced fenced = start(Fenced.class);
		JdbcTemplate sql = new JdbcTemplate(this.context.getBean(DataSource.class));
		sql.execute("create table orders (id int)");
		Runnable insert = () -> sql.update("insert into orders values (1)");
		fenced.place(null, insert);
		assertThat(sql.queryForObject("select count(*) from distributed_lock_fence", Integer.class)).isOne();
		fenced.place(7L, insert);
		assertThat(sql.queryForObject("select count(*) from distributed_lock_fence", Integer.class)).isEqualTo(2);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> fenced.place(7L, () -> {
			insert.run();
			locks().lose("coupon::7");
		}));
		assertThat(sql.queryForObject("select count(*) from orders", Integer.class)).isEqualTo(2);
	}

	@Test
	void startupChecksTheExpressionAndTheLeaseParameter() {
		assertThat(StartupWarnings.of(Fenced.class)).isEmpty();
		assertThat(StartupWarnings.refusals(Misspelled.class)).singleElement().asString().contains("cupon");
		assertThat(StartupWarnings.refusals(OneLease.class)).singleElement()
			.asString()
			.contains("Declare a LockLeases parameter");
	}

	@Test
	void optionalKeyCoversASelfInvocationWithTheSameValue() {
		assertThat(StartupWarnings.selfInvocations(SelfCalls.class)).containsExactly("withAnotherValue > redeem");
	}

	@Test
	void typesInAnOptionalKeyGetHintsForANativeImage() {
		this.context.registerBean("bean", OnlyInTheOptionalKey.class);
		RuntimeHints hints = new RuntimeHints();
		GenerationContext generation = mock();
		given(generation.getRuntimeHints()).willReturn(hints);
		new LockKeyAotProcessor().processAheadOfTime(RegisteredBean.of(this.context.getBeanFactory(), "bean"))
			.applyTo(generation, mock(BeanRegistrationCode.class));
		assertThat(RuntimeHintsPredicates.reflection().onType(Cart.class)).accepts(hints);
	}

	private <T> T start(Class<T> bean) {
		TestPropertyValues.of("distributed-lock.wait-time=0").applyTo(this.context);
		this.context.register(bean, TestLocksAutoConfiguration.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		return this.context.getBean(bean);
	}

	private TestLocks locks() {
		return this.context.getBean(TestLocks.class);
	}

	private List<String> held() {
		return Stream.of("coupon::7", "order").filter(locks()::isHeld).toList();
	}

	private static List<String> keys(@Nullable LockLeases leases) {
		return (leases != null) ? leases.asList().stream().map(LockLease::key).toList() : List.of();
	}

	public record Cart(List<Long> products, @Nullable String coupon) {
	}

	static class Checkout {

		@DistributedLock(name = "coupon", key = "#cart.coupon ?: {}")
		@DistributedLock(name = "product", key = "#cart.products")
		List<String> place(Cart cart, @Nullable LockLeases leases) {
			return keys(leases);
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "card", key = "#card == null ? {} : #tenant + ':' + #card")
		@DistributedLock(name = "gift", key = "#gifts ?: {}")
		@DistributedLock(name = "wrapping", key = "#wrapping.orElse(null) ?: {}")
		List<String> withGifts(String tenant, @Nullable Long card, @Nullable List<Long> gifts, Optional<Long> wrapping,
				@Nullable LockLeases leases) {
			return keys(leases);
		}

		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		String alone(@Nullable Long coupon, @Nullable LockLease lease) {
			return lease.key();
		}

		@DistributedLock(name = "gift", key = "#gift ?: {}")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		List<String> either(@Nullable Long gift, @Nullable Long coupon, @Nullable LockLeases leases) {
			return keys(leases);
		}

		@DistributedLock(name = "coupon", key = "#coupon ?: {}", onContention = OnContention.FALLBACK,
				fallback = "busyCoupon")
		@DistributedLock(name = "order", onContention = OnContention.FALLBACK, fallback = "busyOrder")
		String withFallbacks(@Nullable Long coupon) {
			return "placed";
		}

		String busyCoupon(@Nullable Long coupon) {
			return "the coupon is busy";
		}

		String busyOrder(@Nullable Long coupon) {
			return "the order is busy";
		}

		@DistributedLock(name = "order", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		void inAnOutage(@Nullable Long coupon) {
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		<T> Mono<T> reactive(@Nullable Long coupon, Mono<T> work) {
			return work;
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		CompletableFuture<String> asynchronous(@Nullable Long coupon, CompletableFuture<String> work) {
			return work;
		}

		@DistributedLock(name = "request", key = "#request", onceFor = "1h")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		void once(String request, @Nullable Long coupon) {
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "request", key = "#request ?: {}", onceFor = "1h")
		void onceByOptionalKey(@Nullable String request) {
		}

		@ScheduledLock(name = "report", key = "#tenant ?: {}")
		@DistributedLock(name = "order")
		void jobByOptionalKey(@Nullable String tenant) {
		}

		@ScheduledLock(name = "billing", key = "#tenant")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		@Nullable List<String> job(String tenant, @Nullable Long coupon, @Nullable LockLeases leases) {
			return keys(leases);
		}

	}

	@EnableTransactionManagement
	static class Database {

		@Bean
		EmbeddedDatabase dataSource() {
			return new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2).generateUniqueName(true).build();
		}

		@Bean
		PlatformTransactionManager transactionManager(DataSource dataSource) {
			return new DataSourceTransactionManager(dataSource);
		}

	}

	static class Fenced {

		@DistributedLock(name = "order", fenced = true)
		@DistributedLock(name = "coupon", key = "#coupon ?: {}", fenced = true)
		@Transactional
		void place(@Nullable Long coupon, Runnable work) {
			work.run();
		}

	}

	static class Misspelled {

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#cart.cupon ?: {}")
		void place(Cart cart) {
		}

	}

	static class OneLease {

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		void place(@Nullable Long coupon, @Nullable LockLease lease) {
		}

	}

	static class OnlyInTheOptionalKey {

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#cart.coupon ?: {}")
		void place(Cart cart) {
		}

	}

	public static class SelfCalls {

		@DistributedLock(name = "coupon", key = "#id")
		public void redeem(Long id) {
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		public void place(@Nullable Long coupon) {
			if (coupon != null) {
				redeem(coupon);
			}
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#coupon")
		public void placeWithCoupon(Long coupon) {
			place(coupon);
		}

		@DistributedLock(name = "order")
		@DistributedLock(name = "coupon", key = "#coupon ?: {}")
		public void withAnotherValue(@Nullable Long coupon, Long other) {
			redeem(other);
		}

	}

}

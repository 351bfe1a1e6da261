package io.distributedlock.recipes.severalids;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.recipes.inbox.PublicInbox;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.webmvc.test.autoconfigure.AutoConfigureMockMvc;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests the recipe for a row with several ids, with open-in-view, on the database of a
 * subclass.
 */
@Tag("full")
@Tag("boot-neutral")
@SpringBootTest(classes = AbstractSeveralIdsTests.Application.class,
		properties = { "spring.jpa.open-in-view=true", "spring.jpa.hibernate.ddl-auto=create",
				"distributed-lock.fence.initialize-schema=always", "distributed-lock.wait-time=1m" })
@AutoConfigureMockMvc
@AutoConfigureTestLocks
@DirtiesContext
abstract class AbstractSeveralIdsTests {

	private static final Duration PATIENCE = Duration.ofMinutes(1);

	private final ExecutorService threads = Executors.newFixedThreadPool(8);

	@Autowired
	private MockMvc mvc;

	@Autowired
	private ApplicationEventPublisher events;

	@Autowired
	private Redemptions redemptions;

	@Autowired
	private TestLocks locks;

	@Autowired
	private JdbcTemplate sql;

	@BeforeEach
	void createCoupons() {
		this.sql.execute(
				"create table if not exists inbox (consumer varchar(100), id varchar(200), primary key (consumer, id))");
		this.sql.update("delete from inbox");
		this.sql.update("delete from coupon");
		this.sql.update("insert into coupon (id, code, reservation, used) values (1, 'A', 'r1', 0), (2, 'B', null, 0)");
	}

	@AfterEach
	void stopThreads() {
		this.threads.close();
	}

	@Test
	void writersWithDifferentIdsLoseNoUpdate() {
		List<Future<Integer>> requests = new ArrayList<>();
		for (int i = 0; i < 20; i++) {
			for (String path : List.of("/id/1", "/lookup-in-caller/A", "/lookup-in-key/A")) {
				requests.add(this.threads.submit(() -> post(path)));
			}
		}
		deliver("p1", "r1");
		requests.forEach((request) -> assertThat(request).succeedsWithin(PATIENCE).isEqualTo(200));
		assertThat(used()).containsExactly(61, 0);
	}

	@ParameterizedTest
	@ValueSource(strings = { "/lookup-in-caller/A", "/lookup-in-key/A" })
	void waitingRequestHoldsNoConnectionAndSeesTheHoldersUpdate(String path, @Autowired HikariDataSource pool) {
		Future<Integer> request = waitForCouponOne(() -> post(path), () -> {
			Awaitility.await().until(() -> pool.getHikariPoolMXBean().getActiveConnections() == 0);
			this.sql.update("update coupon set used = 10 where id = 1");
		});
		assertThat(request).succeedsWithin(PATIENCE).isEqualTo(200);
		assertThat(used()).containsExactly(11, 0);
	}

	@Test
	void codeThatMovesWhileTheCallWaitsChangesNoRow() {
		Future<Integer> request = waitForCouponOne(() -> post("/lookup-in-caller/A"), this::moveCodeToCouponTwo);
		assertThat(request).succeedsWithin(PATIENCE).isEqualTo(404);
		assertThat(used()).containsExactly(0, 0);
	}

	@Test
	void lookupInTheKeyWritesARowWithoutItsLockIfTheCodeMoves() {
		this.locks.holdElsewhere("coupon::2");
		Future<Integer> request = waitForCouponOne(() -> post("/lookup-in-key/A"), this::moveCodeToCouponTwo);
		assertThat(request).succeedsWithin(PATIENCE).isEqualTo(200);
		assertThat(used()).containsExactly(0, 1);
	}

	@Test
	void unknownCodeReachesItsHandlerOnlyFromALookupInTheCaller() throws Exception {
		assertThat(post("/lookup-in-caller/none")).isEqualTo(404);
		assertThat(post("/lookup-in-key/none")).isEqualTo(500);
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> this.redemptions.redeemByCode("none"))
			.withCauseInstanceOf(UnknownCouponException.class);
	}

	@Test
	void lookupInsideATransactionIsRefused(@Autowired TransactionTemplate transactions) {
		assertThatIllegalStateException()
			.isThrownBy(() -> transactions.executeWithoutResult((_) -> this.redemptions.redeemByCode("A")))
			.withMessageContaining("coupon::1");
		assertThat(used()).containsExactly(0, 0);
	}

	@Test
	void concurrentDeliveriesOfAPaymentCountOnce(@Autowired LockTemplate engine) {
		List<Future<?>> deliveries = new ArrayList<>();
		try (Simulation _ = this.locks.holdElsewhere("coupon::1")) {
			deliveries.add(this.threads.submit(() -> deliver("p1", "r1")));
			deliveries.add(this.threads.submit(() -> deliver("p1", "r1")));
			Awaitility.await().atMost(PATIENCE).until(() -> engine.activity(1).waiting() == 2);
		}
		deliveries.forEach((delivery) -> assertThat(delivery).succeedsWithin(PATIENCE));
		assertThat(used()).containsExactly(1, 0);
	}

	@Test
	void duplicateIsDroppedAfterItsReservationWasCleared() {
		deliver("p1", "r1");
		assertThat(reservation()).isNull();
		deliver("p1", "r1");
		assertThat(used()).containsExactly(1, 0);
	}

	@Test
	void paymentForAnUnknownReservationFailsAndCanBeRedelivered() {
		assertThatExceptionOfType(UnknownCouponException.class).isThrownBy(() -> deliver("p1", "r2"));
		this.sql.update("update coupon set reservation = 'r2' where id = 2");
		deliver("p1", "r2");
		assertThat(used()).containsExactly(0, 1);
	}

	@Test
	void waitingPaymentDoesNotUseTheNextCustomersReservation() {
		Future<Object> delivery = waitForCouponOne(Executors.callable(() -> deliver("p1", "r1")),
				() -> this.sql.update("update coupon set reservation = 'r2' where id = 1"));
		assertThat(delivery).failsWithin(PATIENCE)
			.withThrowableThat()
			.withCauseInstanceOf(UnknownCouponException.class);
		assertThat(reservation()).isEqualTo("r2");
		assertThat(used()).containsExactly(0, 0);
	}

	/**
	 * Start a call while another instance holds the lock of coupon 1, and let that holder
	 * act once the call waits.
	 */
	private <T> Future<T> waitForCouponOne(Callable<T> call, Runnable holder) {
		try (Simulation _ = this.locks.holdElsewhere("coupon::1")) {
			Future<T> result = this.threads.submit(call);
			this.locks.awaitWaiter("coupon::1");
			holder.run();
			return result;
		}
	}

	private void moveCodeToCouponTwo() {
		this.sql.update("update coupon set code = 'X' where id = 1");
		this.sql.update("update coupon set code = 'A' where id = 2");
	}

	private int post(String path) throws Exception {
		return this.mvc.perform(MockMvcRequestBuilders.post(path)).andReturn().getResponse().getStatus();
	}

	private void deliver(String id, String reservation) {
		this.events.publishEvent(new Payment(id, reservation));
	}

	private List<Integer> used() {
		return this.sql.queryForList("select used from coupon order by id", Integer.class);
	}

	private @Nullable String reservation() {
		return this.sql.queryForObject("select reservation from coupon where id = 1", String.class);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@Import({ CouponIds.class, Redemptions.class, CouponController.class, PaymentListener.class, PublicInbox.class })
	static class Application {

	}

}

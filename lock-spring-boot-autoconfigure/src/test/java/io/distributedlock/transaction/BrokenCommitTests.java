package io.distributedlock.transaction;

import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.engine.StoppableClock;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.transaction.Till.Access;
import io.distributedlock.transaction.Till.Cut;
import io.distributedlock.transaction.Till.Fault;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;

/**
 * Tests that a lock outlasts a commit that has lost its connection, and no other failure.
 */
@Tag("internals")
class BrokenCommitTests {

	private static final LockSpec LOCK = LockSpec.of("till").withWaitTime(Duration.ZERO).withTtl(Duration.ofMinutes(5));

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final AtomicLong timeOfStore = new AtomicLong();

	private final StoppableClock clock = new StoppableClock();

	private final LockTemplate locks = this.clock.suspendFor(TimedMemoryLocks.create(this.timeOfStore::get),
			LockSettings.defaults());

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private Till till;

	private TransactionTemplate transaction;

	@AfterEach
	void stop() {
		this.context.close();
		this.till.close();
	}

	@ParameterizedTest
	@CsvSource({ "JDBC, true", "JDBC, false", "HIBERNATE, true", "HIBERNATE, false", "HIBERNATE_THAT_RELEASES, true" })
	void nextHolderSeesACommitThatHasLostItsConnection(Access access, boolean lockIsOutside) throws SQLException {
		start(access);
		assertFails(Fault.at("commit", new Cut()), lockIsOutside ? () -> deposit(LOCK) : this::depositInTransaction);
		pass(Duration.ofMillis(999));
		assertThat(this.locks.tryAcquire(LOCK).map(LockLease::release)).isEmpty();
		assertThat(this.till.balance()).isZero();
		this.till.finishCommits();
		pass(Duration.ofMinutes(1));
		deposit(LOCK);
		assertThat(this.till.balance()).isEqualTo(2);
		assertThat(this.log.warnings()).filteredOn((warning) -> warning.contains("may still commit"))
			.singleElement()
			.asString()
			.contains("'till'");
	}

	@Test
	void lockIsKeptNoLongerThanAfterACrash() {
		start(Access.JDBC);
		assertFails(Fault.at("commit", new Cut()), () -> deposit(LOCK.withTtl(Duration.ofMillis(500))));
		assertThat(isHeld()).isTrue();
		pass(Duration.ofMillis(501));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void holderCannotShortenTheTimeForItsCommit() {
		start(Access.JDBC);
		try (LockLease lease = this.locks.acquire(LOCK)) {
			assertFails(Fault.at("commit", new Cut()), () -> deposit(LOCK));
			lease.keepFor(Duration.ZERO);
		}
		assertThat(isHeld()).isTrue();
	}

	@ParameterizedTest
	@EnumSource
	void lockIsFreeAtOnceIfTheOutcomeIsKnown(Access access) {
		start(access);
		assertFails(Fault.at("commit", new SQLException("A deferred constraint is violated", "23505")),
				() -> deposit(LOCK));
		assertThat(isHeld()).isFalse();
		// With Hibernate, this is the flush of the commit
		assertThatRuntimeException().isThrownBy(() -> this.locks.executeWithoutResult(LOCK,
				(lease) -> this.transaction.executeWithoutResult((status) -> {
					this.till.deposit();
					this.till.fault = Fault.at("prepareStatement", new Cut());
					this.till.deposit();
				})));
		assertThat(isHeld()).isFalse();
		assertThat(this.till.balance()).isZero();
		assertThat(this.log.warnings()).noneMatch((warning) -> warning.contains("may still commit"));
	}

	@Test
	void fencedLockIsFreeAtOnceBecauseItsNextHolderWaitsInTheDatabase() throws SQLException {
		start(Access.JDBC);
		assertFails(Fault.at("commit", new Cut()), () -> deposit(LOCK.withFenced(true)));
		assertThat(isHeld()).isFalse();
		this.till.finishCommits();
		deposit(LOCK.withFenced(true));
		assertThat(this.till.balance()).isEqualTo(2);
	}

	@Test
	void readOnlyTransactionKeepsNoLock() {
		start(Access.JDBC);
		this.transaction.setReadOnly(true);
		assertFails(Fault.at("commit", new Cut()),
				() -> this.locks.execute(LOCK, (lease) -> this.transaction.execute((status) -> "read")));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void threadWithoutALockCallsTheDriverAsWithoutTheLibrary() {
		start(Access.HIBERNATE_THAT_RELEASES);
		this.transaction.executeWithoutResult((status) -> this.till.deposit());
		List<String> withLibrary = callsOfADeposit();
		this.till.manager().setTransactionExecutionListeners(List.of());
		assertThat(withLibrary).contains("commit").isEqualTo(callsOfADeposit());
		assertThat(this.till.balance()).isEqualTo(3);
	}

	private List<String> callsOfADeposit() {
		List<String> calls = new CopyOnWriteArrayList<>();
		this.transaction.executeWithoutResult((status) -> {
			this.till.deposit();
			this.till.fault = calls::add;
		});
		this.till.fault = Fault.NONE;
		return calls;
	}

	@Test
	void connectionThatCannotTellWhetherItIsClosedStillCommits() {
		start(Access.HIBERNATE_THAT_RELEASES);
		this.locks.executeWithoutResult(LOCK, (lease) -> this.transaction.executeWithoutResult((status) -> {
			this.till.deposit();
			this.till.fault = Fault.at("isClosed", new UnsupportedOperationException());
		}));
		assertThat(this.till.balance()).isOne();
		assertThat(isHeld()).isFalse();
	}

	private void start(Access access) {
		this.till = new Till(access);
		this.transaction = new TransactionTemplate(this.till.manager());
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(this.context);
		this.context.registerBean(LockTemplate.class, () -> this.locks);
		this.context.registerBean(AbstractPlatformTransactionManager.class, this.till::manager);
		this.context.register(DistributedLockAutoConfiguration.class);
		this.context.refresh();
	}

	private void assertFails(Fault fault, Runnable call) {
		this.till.fault = fault;
		assertThatRuntimeException().isThrownBy(call::run);
		this.till.fault = Fault.NONE;
	}

	private void deposit(LockSpec lock) {
		this.locks.executeWithoutResult(lock,
				(lease) -> this.transaction.executeWithoutResult((status) -> this.till.deposit()));
	}

	private void depositInTransaction() {
		this.transaction
			.executeWithoutResult((status) -> this.locks.executeWithoutResult(LOCK, (lease) -> this.till.deposit()));
	}

	private void pass(Duration time) {
		this.clock.step(time);
		this.timeOfStore.addAndGet(time.toNanos());
	}

	private boolean isHeld() {
		return this.locks.inspect(LOCK).held();
	}

}

package io.distributedlock.recipes.migration;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.data.redis.core.StringRedisTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

/**
 * Follows the manual for code that calls Redisson or {@code SET NX} directly.
 */
@Tag("full")
@Tag("boot-neutral")
class DirectCallsIntegrationTests {

	@RegisterExtension
	static final SharedRedis redis = new SharedRedis();

	private static final LockSpec PAYOUT = LockSpec.of("payout", 7);

	private static final Duration DAY = Duration.ofDays(1);

	private static AnnotationConfigApplicationContext instance;

	private final LockOperations locks = instance.getBean(LockOperations.class);

	private final StringRedisTemplate keys = instance.getBean(StringRedisTemplate.class);

	private final Payouts payouts = instance.getBean(Payouts.class);

	private final List<Version> paidBy = new CopyOnWriteArrayList<>();

	@BeforeAll
	static void start() {
		instance = redis.newInstance();
		instance.registerBean(Payouts.class, redis.redisson());
		instance.refresh();
	}

	@AfterAll
	static void stop() {
		instance.close();
	}

	@BeforeEach
	void emptyRedis() {
		this.keys.delete(this.keys.keys("*"));
	}

	@ParameterizedTest
	@CsvSource({ "BOTH_LOCKS, BOTH_LOCKS", "NEW_LOCK, NEW_LOCK" })
	void doubleClickPaysOnceWithAWaitOfZero(Version first, Version second) {
		Pages.migrationSays("**Set `waitTime` to the old lock's wait.**",
				"A single `tryLock()` or `SET NX` needs zero, or a double click runs twice.");
		Pages.tablesSay("take the old lock inside the new one in the first deployment",
				"**If the old lock does not wait, write `waitTime = \"0\"`**",
				"For `tryLock()`, pass `Duration.ZERO`.");
		doubleClick(first, second);
		assertThat(this.paidBy).containsExactly(first);
	}

	@Test
	void doubleClickPaysTwiceIfTheNewLockWaits() {
		doubleClick(Version.BOTH_LOCKS_WITH_A_WAIT, Version.BOTH_LOCKS_WITH_A_WAIT);
		assertThat(this.paidBy).hasSize(2);
	}

	@ParameterizedTest
	@CsvSource({ "NEW_LOCK, BOTH_LOCKS", "BOTH_LOCKS, NEW_LOCK", "BOTH_LOCKS, OLD_LOCK", "OLD_LOCK, BOTH_LOCKS" })
	void versionsThatMeetInTheRollbackOfOneDeploymentPayOnce(Version first, Version second) {
		Pages.migrationSays("**Roll back one deployment at a time**, or two versions run that share no lock.");
		doubleClick(first, second);
		assertThat(this.paidBy).containsExactly(first);
	}

	@Test
	void versionsThatMeetInTheRollbackOfBothDeploymentsPayTwice() {
		doubleClick(Version.NEW_LOCK, Version.OLD_LOCK);
		assertThat(this.paidBy).hasSize(2);
	}

	/**
	 * Send the second click while the first is paying. The first goes on once the second
	 * has its answer, or waits for the new lock.
	 */
	private void doubleClick(Version first, Version second) {
		CompletableFuture<Void> secondClick = new CompletableFuture<>();
		click(first, () -> {
			this.paidBy.add(first);
			secondClick.completeAsync(() -> {
				click(second, () -> this.paidBy.add(second));
				return null;
			}, Thread::startVirtualThread);
			await().pollInterval(Duration.ofMillis(10))
				.atMost(Duration.ofMinutes(1))
				.until(() -> secondClick.isDone() || isWaiting(second));
		});
		secondClick.join();
	}

	private boolean isWaiting(Version version) {
		return version == Version.BOTH_LOCKS_WITH_A_WAIT && !this.locks.inspect(PAYOUT).waiters().isEmpty();
	}

	private void click(Version version, Runnable payment) {
		try {
			switch (version) {
				case OLD_LOCK -> this.payouts.payWithTheOldLock(7, payment);
				case BOTH_LOCKS -> this.payouts.payWithBothLocks(7, payment);
				case BOTH_LOCKS_WITH_A_WAIT -> this.payouts.payAfterAWait(7, payment);
				case NEW_LOCK -> this.locks.tryAcquire(PAYOUT.withWaitTime(Duration.ZERO)).ifPresent((lease) -> {
					try (lease) {
						payment.run();
					}
				});
			}
		}
		catch (LockNotAcquiredException ex) {
			// The click is rejected, as it is by the old lock
		}
	}

	@Test
	void throttleAfterTheOldLockGrantsOneBonusADayThroughBothDeployments() {
		Pages.migrationSays("for a lock that you deliberately leave to expire.** "
				+ "Call it only after the old lock is acquired. Wait a whole period between the deployments.");
		assertThat(oldBonus("ann")).isTrue();
		passHours(13);
		assertThat(oldBonus("ann") && newBonus("ann")).as("13 hours after her bonus").isFalse();
		passHours(13);
		assertThat(oldBonus("ann") && newBonus("ann")).as("26 hours after her bonus").isTrue();
		assertThat(oldBonus("ann")).as("on an instance that has only the old lock").isFalse();

		assertThat(oldBonus("bob")).as("the last bonus of the old version").isTrue();
		passHours(13);
		assertThat(oldBonus("eve") && newBonus("eve")).isTrue();
		passHours(11);
		assertThat(newBonus("bob")).as("24 hours after his bonus").isTrue();
		assertThat(newBonus("eve")).as("11 hours after her bonus").isFalse();
	}

	@Test
	void throttleBeforeTheOldLockRefusesABonusThatIsDue() {
		assertThat(oldBonus("ann")).isTrue();
		passHours(13);
		assertThat(newBonus("ann") && oldBonus("ann")).isFalse();
		passHours(13);
		assertThat(newBonus("ann") && oldBonus("ann")).as("26 hours after her bonus").isFalse();
	}

	@Test
	void throttleAloneGrantsASecondBonusBeforeAWholePeriodHasPassed() {
		assertThat(oldBonus("bob")).isTrue();
		passHours(13);
		assertThat(newBonus("bob")).isTrue();
	}

	private boolean oldBonus(String user) {
		return this.keys.opsForValue().setIfAbsent("bonus:" + user, "granted", DAY);
	}

	private boolean newBonus(String user) {
		return this.locks.throttle(LockSpec.of("bonus", user), DAY);
	}

	/**
	 * Age the keys in Redis, which deletes those that have no time left.
	 */
	private void passHours(int hours) {
		for (String key : this.keys.keys("*bonus*")) {
			long left = this.keys.getExpire(key, TimeUnit.MILLISECONDS);
			this.keys.expire(key, Duration.ofMillis(left).minusHours(hours));
		}
	}

	@Test
	void eachLibrarySeesOnlyItsOwnLock() {
		Pages.tablesSay("| `isLocked()` | `locks.inspect(spec).held()`. "
				+ "Neither sees the other library's locks, so ask both in the first deployment.");
		RLock old = redis.redisson().getLock("payout:7");
		List<List<Boolean>> answers = new CopyOnWriteArrayList<>();
		Runnable askBoth = () -> answers.add(List.of(old.isLocked(), this.locks.inspect(PAYOUT).held()));
		click(Version.OLD_LOCK, askBoth);
		click(Version.NEW_LOCK, askBoth);
		askBoth.run();
		assertThat(answers).containsExactly(List.of(true, false), List.of(false, true), List.of(false, false));
	}

	@Test
	void closingALostLeaseLeavesTheNextHolderItsLock() {
		Pages.tablesSay("| `isHeldByCurrentThread()` before `unlock()` | Not needed: `lease.close()` does not throw "
				+ "for a lost lock, and never releases another holder's. |");
		LockLease lease = this.locks.acquire(PAYOUT);
		this.keys.opsForValue().set("lock:{payout::7}", "the next holder");
		lease.close();
		assertThat(this.keys.opsForValue().get("lock:{payout::7}")).isEqualTo("the next holder");
	}

	@Test
	void leaseKnowsOfItsLossOnlyOnceItHasHeardFromRedis() {
		Pages.tablesSay("`lease.isHeld()`, or `locks.ensureNoneLost()` in an annotated method. "
				+ "They do not ask Redis, so they can miss a recent loss.");
		try (LockLease lease = this.locks.acquire(PAYOUT.withTtl(DAY))) {
			this.keys.delete("lock:{payout::7}");
			assertThat(lease.isHeld()).isTrue();
			this.locks.ensureNoneLost();
			assertThat(lease.extend(DAY.multipliedBy(2))).isFalse();
			assertThat(lease.isHeld()).isFalse();
			assertThatExceptionOfType(LockLostException.class).isThrownBy(this.locks::ensureNoneLost);
		}
	}

	@Test
	void crashWouldBlockAKeyForItsTtl() {
		Pages.migrationSays("By default, a crash blocks a key for up to 30 seconds.");
		assertThat(secondsUntilExpiry(PAYOUT)).isBetween(11L, 30L);
		assertThat(secondsUntilExpiry(PAYOUT.withTtl(Duration.ofSeconds(10)))).isBetween(0L, 10L);
	}

	private long secondsUntilExpiry(LockSpec spec) {
		return this.locks.execute(spec, (lease) -> this.keys.getExpire("lock:{payout::7}"));
	}

	@Test
	void ttlCannotGoBelow100Milliseconds() {
		Pages.tablesSay("| Below 100 ms | The library rejects it. |");
		assertThat(PAYOUT.withTtl(Duration.ofMillis(100)).ttl()).hasMillis(100);
		assertThatIllegalArgumentException().isThrownBy(() -> PAYOUT.withTtl(Duration.ofMillis(99)));
	}

	enum Version {

		OLD_LOCK, BOTH_LOCKS, BOTH_LOCKS_WITH_A_WAIT, NEW_LOCK

	}

	static class Payouts {

		private final RedissonClient redisson;

		Payouts(RedissonClient redisson) {
			this.redisson = redisson;
		}

		void payWithTheOldLock(long id, Runnable payment) {
			RLock old = this.redisson.getLock("payout:" + id);
			if (old.tryLock()) {
				try {
					payment.run();
				}
				finally {
					old.unlock();
				}
			}
		}

		@DistributedLock(name = "payout", key = "#id", waitTime = "0")
		void payWithBothLocks(long id, Runnable payment) {
			payWithTheOldLock(id, payment);
		}

		@DistributedLock(name = "payout", key = "#id", waitTime = "1m")
		void payAfterAWait(long id, Runnable payment) {
			payWithTheOldLock(id, payment);
		}

	}

}

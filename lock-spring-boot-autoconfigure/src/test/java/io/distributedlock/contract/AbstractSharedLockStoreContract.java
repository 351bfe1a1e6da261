package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

/**
 * The contract of a {@link LockStore} for locks with several holders at a time: shared
 * locks and permits. In names of owners, {@code ~} stands for a shared lock, and
 * {@code ~2} for two permits.
 */
public abstract class AbstractSharedLockStoreContract extends AbstractStartedStore {

	private static final Duration SHORT = Duration.ofMillis(600);

	/**
	 * Return whether the store can limit the number of holders.
	 */
	protected boolean limitsPermits() {
		return true;
	}

	/**
	 * Queue an owner whose instance then dies. By default, nothing listens for it.
	 */
	protected void waitInDeadInstance(LeaseRequest request) throws Exception {
		await(this.store.acquire(request, true));
	}

	@Test
	void sharedHoldersExcludeExclusiveOnes() {
		acquire("r1~");
		acquire("r2~");
		assertThat(ask("w")).isInstanceOfSatisfying(Busy.class,
				(busy) -> assertThat(busy.holder()).isNotBlank().isNotEqualTo(owner("w")));
		release("r1~");
		assertThat(ask("w")).isInstanceOf(Busy.class);
		release("r2~");
		assertThat(ask("w")).isInstanceOf(Granted.class);
	}

	@Test
	void lockStaysHeldWhenItsHoldersLeaveInTheOrderOfTheirArrivalOrInAnother() {
		for (List<String> order : List.of(List.of("a~", "b~", "c~"), List.of("c~", "b~", "a~"),
				List.of("b~", "a~", "c~"))) {
			List.of("a~", "b~", "c~").forEach(this::acquire);
			order.forEach((name) -> {
				assertThat(inspect().holder()).isNotNull();
				assertThat(release(name)).isTrue();
				assertThat(release(name)).isFalse();
			});
			assertThat(inspect().holder()).isNull();
		}
	}

	@Test
	void stateNamesAllHolders() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~2");
		acquire("b~2");
		List<String> holders = new ArrayList<>(inspect().others());
		holders.add(inspect().holder());
		assertThat(holders).containsExactlyInAnyOrder(owner("a~2"), owner("b~2"));
		release("b~2");
		assertThat(inspect().others()).isEmpty();
	}

	@Test
	void stateHasTheEndOfTheLastLeaseAndTheHighestFencingToken() {
		acquire("long~");
		long token = acquire("short~", LONG.dividedBy(4));
		assertThat(inspect().remaining()).isGreaterThan(LONG.dividedBy(4));
		renew("long~");
		assertThat(inspect().fencingToken()).isGreaterThanOrEqualTo(token);
	}

	@Test
	void exclusiveHolderExcludesSharedOnes() {
		acquire("w");
		assertThat(ask("r~")).isInstanceOf(Busy.class);
		release("w");
		assertThat(ask("r~")).isInstanceOf(Granted.class);
	}

	@Test
	void thereAreNeverMoreHoldersThanPermits() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~2");
		acquire("b~2");
		assertThat(ask("c~2")).isInstanceOf(Busy.class);
		assertThat(ask("a~2")).isInstanceOf(Granted.class);
		assertThat(ask("c~2")).isInstanceOf(Busy.class);
		release("a~2");
		assertThat(ask("c~2")).isInstanceOf(Granted.class);
		assertThat(ask("d~2")).isInstanceOf(Busy.class);
		assertThat(ask("w")).isInstanceOf(Busy.class);
	}

	@Test
	void eachOwnerCountsByItsOwnNumberOfPermits() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~3");
		acquire("b~3");
		assertThat(ask("c~2")).isInstanceOf(Busy.class);
		assertThat(ask("d~3")).isInstanceOf(Granted.class);
		assertThat(ask("e~1")).isInstanceOf(Busy.class);
	}

	@Test
	@Tag("full")
	void deadHolderFreesItsPlaceAfterItsOwnTime() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~2");
		acquire("dead~2", SHORT);
		assertThat(ask("c~2")).isInstanceOf(Busy.class);
		Awaitility.await()
			.atMost(Duration.ofSeconds(2))
			.pollInterval(Duration.ofMillis(10))
			.untilAsserted(() -> assertThat(ask("c~2")).isInstanceOf(Granted.class));
		assertThat(renew("dead~2")).isFalse();
		assertThat(await(this.store.forceRelease(this.key)).others()).hasSize(1).doesNotContain(owner("dead~2"));
	}

	@Test
	@Tag("full")
	void lockLastsAsLongAsTheLastOfItsLeasesAndNoLonger() {
		acquire("short~", SHORT);
		acquire("long~");
		release("long~");
		assertThat(inspect().remaining()).isLessThanOrEqualTo(SHORT);
		acquire("long~");
		acquire("other~", SHORT);
		assertThat(inspect().holder()).isNotNull();
		Awaitility.await()
			.during(SHORT.plusMillis(50))
			.atMost(Duration.ofSeconds(3))
			.pollInterval(Duration.ofMillis(20))
			.untilAsserted(() -> assertThat(ask("w")).isInstanceOf(Busy.class));
		assertThat(renew("other~")).isFalse();
		release("long~");
		assertThat(ask("w")).isInstanceOf(Granted.class);
	}

	@Test
	@Tag("full")
	void eachHolderRenewsItsOwnLease() {
		acquire("a~", SHORT);
		acquire("b~", SHORT);
		acquire("c~", SHORT);
		assertThat(renew("b~")).isTrue();
		Awaitility.await().pollDelay(SHORT.plusMillis(50)).until(() -> true);
		assertThat(release("a~")).as("held without a renewal").isFalse();
		assertThat(renew("b~")).isTrue();
		assertThat(ask("w")).isInstanceOf(Busy.class);
		assertThat(release("b~")).isTrue();
	}

	@Test
	@Tag("full")
	void placeThatIsKeptEndsByItself() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~2");
		acquire("b~2");
		assertThat(await(this.store.keep(request("a~2", SHORT)))).isTrue();
		assertThat(ask("c~2")).isInstanceOf(Busy.class);
		Awaitility.await()
			.atMost(Duration.ofSeconds(2))
			.pollInterval(Duration.ofMillis(10))
			.untilAsserted(() -> assertThat(ask("c~2")).isInstanceOf(Granted.class));
	}

	@Test
	@Tag("full")
	void waitersForAPermitLearnWhenTheNextPlaceIsFree() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~2");
		acquire("b~2");
		enqueue("c~2");
		await(this.store.keep(request("a~2", SHORT)));
		assertThat(ask("c~2")).isInstanceOfSatisfying(Busy.class,
				(busy) -> assertThat(busy.remaining()).isBetween(Duration.ofNanos(1), SHORT));
		Awaitility.await().until(() -> this.grants.told().contains(owner("c~2")));
	}

	@Test
	void newReadersDoNotOvertakeAWaitingWriter() {
		acquire("r1~");
		enqueue("w");
		assertThat(ask("r2~")).isInstanceOf(Busy.class);
		enqueue("r3~");
		release("r1~");
		assertThat(this.grants.await(owner("w"))).isPositive();
		assertThat(this.grants.owners()).doesNotContain(owner("r3~"));
		release("w");
		assertThat(this.grants.await(owner("r3~"))).isPositive();
	}

	@Test
	void waitingNeighboursEnterTogetherWithOneRelease() {
		acquire("w1");
		List.of("r1~", "r2~", "r3~", "w2", "r4~").forEach(this::enqueue);
		release("w1");
		List.of("r1~", "r2~", "r3~").forEach((name) -> assertThat(this.grants.await(owner(name))).isPositive());
		assertThat(this.grants.owners()).doesNotContain(owner("w2"), owner("r4~"));
		List.of("r1~", "r2~", "r3~").forEach(this::release);
		this.grants.await(owner("w2"));
		release("w2");
		this.grants.await(owner("r4~"));
	}

	@Test
	void waitersForAPermitEnterInTheOrderOfTheirArrival() {
		assumeThat(limitsPermits()).isTrue();
		acquire("a~2");
		acquire("b~2");
		List.of("c~2", "d~2", "e~2").forEach(this::enqueue);
		release("b~2");
		this.grants.await(owner("c~2"));
		assertThat(this.grants.owners()).doesNotContain(owner("d~2"), owner("e~2"));
		release("a~2");
		this.grants.await(owner("d~2"));
		assertThat(this.grants.owners()).doesNotContain(owner("e~2"));
	}

	@Test
	void readersThatAskAgainEnterWhenTheWriterBeforeThemHasGivenUp() {
		acquire("r1~");
		enqueue("w");
		enqueue("r2~");
		release("w");
		assertThat(await(this.store.acquire(request("r2~", LONG), true))).isInstanceOf(Granted.class);
	}

	@Test
	@Tag("full")
	void deadWriterDoesNotKeepReadersOut() throws Exception {
		acquire("r1~");
		enqueue("w");
		release("w");
		waitInDeadInstance(new LeaseRequest(this.key, "gone@host/2:random#1", LONG));
		Awaitility.await()
			.atMost(Duration.ofSeconds(2))
			.pollInterval(Duration.ofMillis(10))
			.untilAsserted(() -> assertThat(await(this.store.acquire(request("r3~", LONG), true)))
				.isInstanceOf(Granted.class));
	}

	@Test
	void exclusiveHolderHasHigherFencingTokensThanAllBefore() {
		long first = acquire("r1~");
		long second = acquire("r2~");
		release("r1~");
		release("r2~");
		assertThat(acquire("w")).isGreaterThan(Math.max(first, second));
	}

	/**
	 * Otherwise the writer cannot see that a read has outlasted its wait, and the next
	 * writers keep all readers out.
	 */
	@Test
	void waitingWriterIsToldOfTheSameReaderWhileReadersRenewTheirLeases() {
		acquire("r1~", LONG.minusSeconds(10));
		acquire("r2~", LONG.minusSeconds(5));
		acquire("r3~", LONG.minusSeconds(5));
		assertThat(enqueue("w").holder()).isEqualTo(owner("r1~"));
		for (String reader : List.of("r1~", "r2~", "r3~")) {
			assertThat(renew(reader)).isTrue();
			assertThat(enqueue("w").holder()).isEqualTo(owner("r1~"));
		}
		release("r1~");
		assertThat(enqueue("w").holder()).isEqualTo(owner("r2~"));
	}

	@Test
	void forcedReleaseEndsAllLeases() {
		this.store.listen();
		acquire("r1~");
		acquire("r2~");
		await(this.store.forceRelease(this.key));
		assertThat(inspect().holder()).isNull();
		acquire("r3~");
		assertThat(renew("r1~")).isFalse();
		assertThat(renew("r2~")).isFalse();
		assertThat(renew("r3~")).isTrue();
	}

	private long acquire(String name) {
		return acquire(name, LONG);
	}

	private long acquire(String name, Duration ttl) {
		AcquireReply reply = await(this.store.acquire(request(name, ttl), false));
		assertThat(reply).as(name).isInstanceOf(Granted.class);
		return ((Granted) reply).fencingToken();
	}

	private AcquireReply ask(String name) {
		return await(this.store.acquire(request(name, LONG), false));
	}

	private boolean release(String name) {
		return await(this.store.release(request(name, LONG)));
	}

	private boolean renew(String name) {
		return await(this.store.renew(List.of(request(name, LONG)))).get(0) == RenewReply.RENEWED;
	}

	private LeaseRequest request(String name, Duration ttl) {
		return new LeaseRequest(this.key, owner(name), ttl);
	}

}

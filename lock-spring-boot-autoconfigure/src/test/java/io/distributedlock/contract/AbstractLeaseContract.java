package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.PatientListener;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

/**
 * However a {@link LockStore} grants or extends a lease, it keeps others out for exactly
 * the time that the owner has asked for. The tests read the end of a lease from the store
 * instead of waiting for it. In names of owners, {@code ~} stands for a shared lock, and
 * {@code ~2} for two permits.
 */
@Timeout(120)
public abstract class AbstractLeaseContract extends AbstractContract {

	private static final String INSTANCE = "leases@host/1:random";

	// These differ from a turn and from the life of a counter key, so a mix-up shows
	private static final Duration SHORT = Duration.ofSeconds(45);

	private static final Duration MEDIUM = Duration.ofSeconds(80);

	private static final Duration LONG = Duration.ofSeconds(110);

	private static final Duration MOMENT = Duration.ofMillis(1);

	private static final AtomicInteger keys = new AtomicInteger();

	private LockStore store;

	private String key;

	private long startedAt;

	/**
	 * Return whether the store can limit the number of holders.
	 */
	protected boolean limitsPermits() {
		return true;
	}

	/**
	 * Return whether a store that has started uses all of its servers.
	 */
	protected boolean isReady(LockStore started) {
		return true;
	}

	/**
	 * Return the ends of the names of all kinds of owners.
	 */
	final List<String> kinds() {
		return limitsPermits() ? List.of("", "~", "~2") : List.of("", "~");
	}

	@BeforeAll
	void startStore() throws Exception {
		this.store = createStoreWithLongTurns();
		get(this.store.start(INSTANCE, new PatientListener()));
		Patience.await().until(() -> isReady(this.store));
	}

	@AfterAll
	void stopStore() {
		this.store.stop();
	}

	@BeforeEach
	void chooseLock() {
		this.key = newKey();
		this.startedAt = System.nanoTime();
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void freeLockIsGrantedForTheTtl(String kind) {
		hold("a" + kind, SHORT);
		assertHeldFor(SHORT);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void repeatedRequestStartsTheLeaseAnewAndNeverShortensIt(String kind) {
		hold("a" + kind, SHORT);
		hold("a" + kind, LONG);
		hold("a" + kind, SHORT);
		assertHeldFor(LONG);
		release("a" + kind);
		hold("writer", SHORT);
	}

	/**
	 * Redis takes a shorter path up to the first busy lock of a batch.
	 */
	@ParameterizedTest
	@MethodSource("kinds")
	void eachRequestOfABatchGetsItsOwnReplyAndTtl(String kind) {
		hold("writer", SHORT);
		List<LeaseRequest> free = Stream.of(LONG, SHORT, MEDIUM, SHORT)
			.map((ttl) -> new LeaseRequest(newKey(), owner("a" + ttl.toSeconds() + kind), ttl))
			.toList();
		List<LeaseRequest> batch = new ArrayList<>(free);
		batch.add(2, request("b" + kind, LONG));
		assertThat(get(this.store.recheck(batch))).hasExactlyElementsOfTypes(Granted.class, Granted.class, Busy.class,
				Granted.class, Granted.class);
		free.forEach((request) -> assertHeldFor(request.key(), request.ttl()));
		assertHeldFor(SHORT);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void waiterGetsItsWholeTtlAndAHigherFencingTokenAfterAHandOver(String kind) {
		long before = hold("writer", SHORT);
		enqueue("a" + kind);
		release("writer");
		assertThat(get(this.store.recheck(List.of(request("a" + kind, LONG))))).singleElement()
			.isInstanceOfSatisfying(Granted.class, (granted) -> assertThat(granted.fencingToken())
				.isGreaterThanOrEqualTo(before + LockStore.TOKENS_PER_GRANT));
		assertHeldFor(LONG);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void lockIsKeptForAWaiterOnlyForItsTurn(String kind) {
		hold("writer", LONG);
		enqueue("a" + kind);
		release("writer");
		assertThat(ask("newcomer", LONG)).isInstanceOfSatisfying(Busy.class,
				(busy) -> assertThat(busy.remaining()).isLessThan(SHORT));
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void waiterThatGivesUpDuringItsTurnFreesTheLock(String kind) {
		hold("writer", LONG);
		enqueue("a" + kind);
		release("writer");
		release("a" + kind);
		hold("newcomer", SHORT);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void waiterThatGivesUpLosesItsPlaceAndLetsNobodyIn(String kind) {
		hold("holder" + kind, LONG);
		List.of("first", "second" + kind, "third").forEach(this::enqueue);
		List.of("second" + kind, "first").forEach(this::release);
		assertThat(ask("third", SHORT)).isInstanceOf(Busy.class);
		assertThat(renew("holder" + kind, LONG)).isEqualTo(RenewReply.RENEWED);
		assertThat(inspect(this.key).waiters()).containsExactly(owner("third"));
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void renewalProlongsALeaseAndNeverShortensIt(String kind) {
		hold("a" + kind, SHORT);
		assertThat(List.of(renew("a" + kind, LONG), renew("a" + kind, SHORT))).containsOnly(RenewReply.RENEWED);
		assertHeldFor(LONG);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void eachRenewalOfABatchGetsItsOwnReplyAndTtl(String kind) {
		LeaseRequest first = new LeaseRequest(newKey(), owner("first"), MEDIUM);
		LeaseRequest last = new LeaseRequest(newKey(), owner("last" + kind), LONG);
		get(this.store.recheck(List.of(first.withTtl(SHORT), last.withTtl(SHORT))));
		hold("holder" + kind, SHORT);
		assertThat(get(this.store.renew(List.of(first, request("other" + kind, LONG), last))))
			.containsExactly(RenewReply.RENEWED, RenewReply.LOST, RenewReply.RENEWED);
		assertHeldFor(first.key(), MEDIUM);
		assertHeldFor(last.key(), LONG);
		assertHeldFor(SHORT);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void keptLeaseEndsAtTheGivenTime(String kind) {
		hold("a" + kind, MEDIUM);
		for (Duration time : List.of(LONG, SHORT)) {
			assertThat(keep("a" + kind, time)).isTrue();
			assertHeldFor(time);
		}
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void leaseThatHasRunOutIsNotRevived(String kind) {
		hold("a" + kind, LONG);
		letRunOut("a" + kind);
		assertHasNoLease("a" + kind);
		hold("writer", SHORT);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void formerHolderCannotTouchTheLeaseOfTheNext(String kind) {
		long former = hold("a" + kind, LONG);
		letRunOut("a" + kind);
		assertThat(hold("writer", SHORT)).isGreaterThan(former);
		assertHasNoLease("a" + kind);
		assertHeldFor(SHORT);
	}

	@Test
	void transferGivesTheLockToTheSuccessorForTheGivenTimeEvenIfItIsRepeated() {
		hold("a", LONG);
		assertThat(List.of(transfer("a", SHORT), transfer("a", SHORT))).containsOnly(true);
		assertHasNoLease("a");
		assertThat(inspect(this.key).holder()).isEqualTo(owner("successor"));
		assertHeldFor(SHORT);
	}

	@Test
	void onlyTheHolderCanTransferTheLock() {
		assertThat(transfer("a", LONG)).isFalse();
		hold("b", SHORT);
		assertThat(transfer("a", LONG)).isFalse();
		assertHeldFor(SHORT);
	}

	@Test
	void markIsSetOnceForItsTtlEvenIfItsRequestIsRepeated() {
		hold(LeaseRequest.ofMark("a"), SHORT);
		hold(LeaseRequest.ofMark("a"), SHORT);
		assertThat(ask(LeaseRequest.ofMark("b"), LONG)).isInstanceOf(Busy.class);
		assertHeldFor(SHORT);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void lockLastsAsLongAsTheLongestLeaseWhicheverReadersComeAndGo(boolean batch) {
		for (List<Duration> arrivals : ordersOfTtls()) {
			for (List<Duration> departures : ordersOfTtls()) {
				chooseLock();
				List<LeaseRequest> readers = arrivals.stream().map((ttl) -> request(reader(ttl), ttl)).toList();
				(batch ? Stream.of(readers) : readers.stream().map(List::of))
					.forEach((requests) -> get(this.store.recheck(requests)));
				for (int i = 0; i < departures.size(); i++) {
					assertHeldFor(Collections.max(departures.subList(i, departures.size())));
					assertThat(release(reader(departures.get(i)))).isTrue();
				}
				assertThat(inspect(this.key).holder()).isNull();
			}
		}
	}

	@Test
	void writerStaysOutIfOneReaderRunsOutAndTheLongestLeavesWhileOthersRead() {
		List.of("dead~", "a~", "b~").forEach((name) -> hold(name, MEDIUM));
		hold("longest~", LONG);
		letRunOut("dead~");
		release("longest~");
		assertHeldFor(MEDIUM);
		assertThat(List.of(renew("a~", MEDIUM), renew("b~", MEDIUM))).containsOnly(RenewReply.RENEWED);
	}

	@Test
	void readerThatHasRunOutIsNotRevivedWhileOthersRead() {
		hold("dead~", SHORT);
		hold("a~", MEDIUM);
		letRunOut("dead~");
		assertHasNoLease("dead~");
		assertHeldFor(MEDIUM);
	}

	@Test
	void readerRenewsOnlyItsOwnLease() {
		List.of("a~", "b~").forEach((name) -> hold(name, SHORT));
		hold("longest~", LONG);
		renew("a~", MEDIUM);
		release("longest~");
		assertHeldFor(MEDIUM);
		release("a~");
		assertHeldFor(SHORT);
	}

	@Test
	void readerBesideALongerLeaseIsRenewedInABatchThatBeginsWithAWriter() {
		LeaseRequest writer = new LeaseRequest(newKey(), owner("writer"), SHORT);
		get(this.store.acquire(writer, false));
		hold("a~", SHORT);
		hold("longest~", LONG);
		assertThat(get(this.store.renew(List.of(writer, request("a~", MEDIUM))))).containsOnly(RenewReply.RENEWED);
	}

	/**
	 * The engine sends such a renewal to ask whether a lease is still held. A quorum
	 * waits only briefly for its reply.
	 */
	@Test
	void renewalForAMomentShortensTheLeaseOfNoReader() {
		hold("a~", MEDIUM);
		hold("longest~", LONG);
		for (String name : List.of("longest~", "a~")) {
			Patience.await().ignoreExceptions().until(() -> renew(name, MOMENT) == RenewReply.RENEWED);
		}
		letAMomentPass();
		assertHeldFor(LONG);
		release("longest~");
		assertHeldFor(MEDIUM);
	}

	@Test
	void readerThatIsKeptChangesOnlyItsOwnLease() {
		hold("a~", MEDIUM);
		hold("b~", LONG);
		keep("b~", SHORT);
		assertHeldFor(MEDIUM);
		keep("b~", LONG);
		assertHeldFor(LONG);
		release("b~");
		assertHeldFor(MEDIUM);
	}

	@Test
	void waitingWriterEntersOnlyAfterTheLastReader() {
		hold("a~", SHORT);
		hold("b~", LONG);
		enqueue("writer");
		assertThat(ask("newcomer~", SHORT)).isInstanceOf(Busy.class);
		release("b~");
		assertThat(ask("writer", LONG)).isInstanceOf(Busy.class);
		release("a~");
		hold("writer", LONG);
	}

	@Test
	void handOverToAReaderAdmitsNoWriterAndNobodyBehindIt() {
		hold("holder", LONG);
		List<String> waiters = List.of("a~", "b~", "writer", "c~");
		waiters.forEach(this::enqueue);
		release("holder");
		assertThat(waiters.stream().map((name) -> ask(name, SHORT))).hasExactlyElementsOfTypes(Granted.class,
				Granted.class, Busy.class, Busy.class);
	}

	@Test
	void readerStaysOutWhileAWriterHoldsTheLock() {
		hold("writer", SHORT);
		assertThat(ask("a~", LONG)).isInstanceOf(Busy.class);
		assertHeldFor(SHORT);
	}

	@Test
	void readerThatGivesUpLetsTheNextReaderInOnlyAfterTheWriter() {
		hold("writer", SHORT);
		List.of("a~", "b~").forEach(this::enqueue);
		release("a~");
		assertThat(ask("b~", LONG)).isInstanceOf(Busy.class);
		release("writer");
		hold("b~", LONG);
	}

	@Test
	void handOverAdmitsNoMoreWaitersThanThereArePermits() {
		assumeThat(limitsPermits()).isTrue();
		hold("writer", LONG);
		List<String> waiters = List.of("a~2", "b~2", "c~2");
		waiters.forEach(this::enqueue);
		release("writer");
		assertThat(get(this.store.recheck(waiters.stream().map((name) -> request(name, SHORT)).toList())))
			.hasExactlyElementsOfTypes(Granted.class, Granted.class, Busy.class);
	}

	@Test
	void permitThatHasRunOutGoesToOneNewHolder() {
		assumeThat(limitsPermits()).isTrue();
		hold("a~2", LONG);
		hold("dead~2", SHORT);
		letRunOut("dead~2");
		hold("b~2", SHORT);
		assertThat(List.of(ask("c~2", SHORT), ask("dead~2", SHORT))).hasOnlyElementsOfType(Busy.class);
	}

	private void assertHeldFor(Duration ttl) {
		assertHeldFor(this.key, ttl);
	}

	/**
	 * Assert that a lock keeps a writer out until a lease ends that has begun during this
	 * test. The margin allows for the clock of the store.
	 */
	private void assertHeldFor(String lock, Duration ttl) {
		Duration remaining = inspect(lock).remaining();
		Duration elapsed = Duration.ofNanos(System.nanoTime() - this.startedAt);
		assertThat(remaining).isBetween(ttl.minus(elapsed).minusSeconds(1), ttl.plus(elapsed).plusSeconds(1));
		assertThat(get(this.store.acquire(new LeaseRequest(lock, owner("stranger"), SHORT), false)))
			.isInstanceOf(Busy.class);
	}

	private void assertHasNoLease(String name) {
		assertThat(renew(name, LONG)).isEqualTo(RenewReply.LOST);
		assertThat(keep(name, LONG)).as("kept").isFalse();
		assertThat(release(name)).as("released").isFalse();
	}

	private void letRunOut(String name) {
		assertThat(keep(name, MOMENT)).isTrue();
		letAMomentPass();
	}

	/**
	 * Wait until a lease of a moment has ended by the clock of the store.
	 */
	private void letAMomentPass() {
		LeaseRequest timer = new LeaseRequest(newKey(), owner("timer"), LONG);
		get(this.store.acquire(timer, false));
		get(this.store.keep(timer.withTtl(MOMENT.multipliedBy(2))));
		Patience.await().until(() -> inspect(timer.key()).holder() == null);
	}

	private long hold(String name, Duration ttl) {
		AcquireReply reply = ask(name, ttl);
		assertThat(reply).as(name).isInstanceOf(Granted.class);
		return ((Granted) reply).fencingToken();
	}

	private AcquireReply ask(String name, Duration ttl) {
		return get(this.store.acquire(request(name, ttl), false));
	}

	/**
	 * Ask until the owner is queued, because a store begins to listen only now.
	 */
	private void enqueue(String name) {
		Patience.await().until(() -> ((Busy) get(this.store.acquire(request(name, LONG), true))).queued());
	}

	private RenewReply renew(String name, Duration ttl) {
		return get(this.store.renew(List.of(request(name, ttl)))).get(0);
	}

	private boolean keep(String name, Duration ttl) {
		return get(this.store.keep(request(name, ttl)));
	}

	private boolean transfer(String name, Duration ttl) {
		return get(this.store.transfer(request(name, ttl), owner("successor")));
	}

	private boolean release(String name) {
		return get(this.store.release(request(name, SHORT)));
	}

	private LockState inspect(String lock) {
		return get(this.store.inspect(lock));
	}

	private LeaseRequest request(String name, Duration ttl) {
		return new LeaseRequest(this.key, owner(name), ttl);
	}

	private String owner(String name) {
		return INSTANCE + "#" + this.key + "-" + name;
	}

	private static String reader(Duration ttl) {
		return ttl.toSeconds() + "~";
	}

	private static List<List<Duration>> ordersOfTtls() {
		return List.of(List.of(SHORT, MEDIUM, LONG), List.of(SHORT, LONG, MEDIUM), List.of(MEDIUM, SHORT, LONG),
				List.of(MEDIUM, LONG, SHORT), List.of(LONG, SHORT, MEDIUM), List.of(LONG, MEDIUM, SHORT));
	}

	private static String newKey() {
		return "lease-%06d".formatted(keys.incrementAndGet());
	}

	private static <T> T get(CompletionStage<T> reply) {
		return reply.toCompletableFuture().join();
	}

}

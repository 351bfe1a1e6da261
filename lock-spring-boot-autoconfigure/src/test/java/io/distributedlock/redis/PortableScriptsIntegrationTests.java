package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.Quirk;
import io.distributedlock.testsupport.QuirkyRedis;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;

/**
 * The scripts keep their promises on servers that lack options or reply differently.
 */
@Tag("boot-neutral")
@Timeout(60)
class PortableScriptsIntegrationTests {

	private static final Duration LONG = Duration.ofMinutes(2);

	private static final String INSTANCE = "test@host/1:random";

	private final Deque<AutoCloseable> cleanup = new ArrayDeque<>();

	private final TestStores stores = closing(new TestStores());

	private RedisEndpoint redis;

	private LockStore store;

	static Stream<Quirk> quirks() {
		return Stream.of(Quirk.OLD_OPTIONS, Quirk.ZERO_FOR_A_MISSING_MEMBER, Quirk.SCORE_AS_A_NUMBER,
				Quirk.NIL_FOR_ZERO);
	}

	@AfterEach
	void stop() throws Exception {
		for (AutoCloseable each : this.cleanup) {
			each.close();
		}
	}

	@ParameterizedTest
	@MethodSource("quirks")
	void writerWaitsForTheLastReader(Quirk quirk) {
		startWith(quirk);
		assertThatWriterWaitsForTheLastReader();
	}

	@ParameterizedTest
	@MethodSource("quirks")
	void writerWaitsForTheLastReaderOnRedlock(Quirk quirk) {
		start(TestStores.quorum(Stream.generate(() -> closing(new QuirkyRedis(quirk))).limit(3).toList()));
		assertThatWriterWaitsForTheLastReader();
	}

	private void assertThatWriterWaitsForTheLastReader() {
		granted("a~");
		long token = granted("b~");
		Awaitility.await().pollInterval(Duration.ofMillis(5)).until(() -> ((Busy) ask("writer", true)).queued());
		assertThat(release("b~")).isTrue();
		assertThat(ask("writer", true)).isInstanceOf(Busy.class);
		assertThat(renew("a~", LONG)).isEqualTo(RenewReply.RENEWED);
		assertThat(renew("b~", LONG)).isNotEqualTo(RenewReply.RENEWED);
		assertThat(release("a~")).isTrue();
		Awaitility.await()
			.pollInterval(Duration.ofMillis(5))
			.untilAsserted(() -> assertThat(granted("writer")).isGreaterThan(token));
	}

	@ParameterizedTest
	@MethodSource("quirks")
	void readerThatHasLostItsLockIsNotRevivedByTheTurnOfAnother(Quirk quirk) {
		startWith(quirk);
		granted("a~");
		granted("b~");
		this.redis.cli("DEL", "lock:{k}");
		granted("writer");
		ask("c~", true);
		release("writer");
		assertThat(this.redis.cli("GET", "lock:{k}")).isEqualTo(INSTANCE + "#c~");
		assertThat(renew("a~", LONG)).isNotEqualTo(RenewReply.RENEWED);
	}

	@ParameterizedTest
	@MethodSource("quirks")
	void permitsAreCountedWhileOthersWait(Quirk quirk) {
		startWith(quirk);
		granted("a~2");
		granted("b~2");
		assertThat(ask("c~2", true)).isInstanceOf(Busy.class);
		release("b~2");
		granted("c~2");
		assertThat(ask("d~2", false)).isInstanceOf(Busy.class);
	}

	@ParameterizedTest
	@MethodSource("quirks")
	void renewalProlongsALeaseAndNeverShortensIt(Quirk quirk) {
		startWith(quirk);
		granted("a~");
		granted("b~");
		renew("b~", Duration.ofHours(2));
		renew("a~", Duration.ofHours(1));
		renew("a~", LONG);
		release("b~");
		assertThat(timeLeft("lock:{k}")).isBetween(Duration.ofMinutes(55), Duration.ofHours(1));
	}

	@Test
	void readersOfOneCallGetRisingTokensWithoutNewOptions() {
		startWith(Quirk.OLD_OPTIONS);
		List<Long> tokens = join(this.store
			.recheck(Stream.of("a~", "b~", "c~").map((name) -> request(name, Duration.ofSeconds(30))).toList()))
			.stream()
			.map((reply) -> ((Granted) reply).fencingToken())
			.toList();
		assertThat(tokens).isSorted().doesNotHaveDuplicates();
		assertThat(Long.parseLong((String) this.redis.cli("GET", "lock:{k}:fence"))).isGreaterThan(tokens.get(2));
		assertThat(timeLeft("lock:{k}:fence")).isBetween(Duration.ofSeconds(30), Duration.ofSeconds(61));
	}

	@Test
	void tokenIsAboveACounterThatIsAheadOfTheClockWithoutNewOptions() {
		startWith(Quirk.OLD_OPTIONS);
		long ahead = granted("a") + TimeUnit.HOURS.toMicros(1);
		release("a");
		this.redis.cli("SET", "lock:{k}:fence", Long.toString(ahead));
		assertThat(granted("b")).isGreaterThan(ahead);
	}

	@Test
	void counterKeyOfAnotherTypeIsLeftAloneWithoutNewOptions() {
		startWith(Quirk.OLD_OPTIONS);
		this.redis.cli("RPUSH", "lock:{k}:fence", "foreign");
		assertThatException().isThrownBy(() -> ask("a", false)).withMessageContaining("WRONGTYPE");
		assertThat(this.redis.cli("LPOP", "lock:{k}:fence")).isEqualTo("foreign");
		assertThat(this.redis.cli("GET", "lock:{k}")).isNull();
	}

	@Test
	void setOfAnotherTypeIsNotMistakenForAnOlderServer() {
		RedisServerProcess server = closing(RedisServerProcess.start());
		DocumentedUser.create(server);
		start(DocumentedUser.store(server));
		granted("a~2");
		server.cli("SET", "lock:{k}:holders", "foreign");
		assertThatException().isThrownBy(() -> ask("b~2", false)).withMessageContaining("WRONGTYPE");
	}

	@Test
	void redlockNodeThatCouldNotRenewDoesNotVote() {
		start(TestStores
			.quorum(Stream.generate(() -> closing(new QuirkyRedis(Quirk.OLD_OPTIONS, "--lua-replicate-commands", "no")))
				.limit(3)
				.toList()));
		assertThatException().isThrownBy(() -> ask("a", false)).withMessageContaining("Redis 5.0 or later");
	}

	private void startWith(Quirk quirk) {
		this.redis = closing(new QuirkyRedis(quirk));
		RedisLockStore single = this.stores.store(TestStores.standalone(this.redis));
		single.setTurn(Duration.ofSeconds(30));
		start(single);
	}

	private void start(LockStore store) {
		this.store = store;
		this.cleanup.push(store::stop);
		join(store.start(INSTANCE, new PatientListener()));
	}

	private long granted(String name) {
		AcquireReply reply = ask(name, false);
		assertThat(reply).isInstanceOf(Granted.class);
		return ((Granted) reply).fencingToken();
	}

	private AcquireReply ask(String name, boolean enqueue) {
		return join(this.store.acquire(request(name, LONG), enqueue));
	}

	private RenewReply renew(String name, Duration ttl) {
		return join(this.store.renew(List.of(request(name, ttl)))).get(0);
	}

	private boolean release(String name) {
		return join(this.store.release(request(name, LONG)));
	}

	private Duration timeLeft(String key) {
		return Duration.ofMillis((Long) this.redis.cli("PTTL", key));
	}

	private static LeaseRequest request(String name, Duration ttl) {
		return new LeaseRequest("k", INSTANCE + "#" + name, ttl);
	}

	private static <T> T join(CompletionStage<T> stage) {
		return stage.toCompletableFuture().join();
	}

	private <T extends AutoCloseable> T closing(T resource) {
		this.cleanup.push(resource);
		return resource;
	}

}

package io.distributedlock.store;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.SimulatedTime;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link CompanionKeysStore}, on a store whose steps the test orders.
 */
class CompanionKeysStoreTests {

	private static final String CURRENT = "a-b-7";

	private static final String FORMER = "a\\-b-7";

	private static final Duration TTL = Duration.ofHours(1);

	private SteppedStore keys = new SteppedStore();

	private final SimulatedTime time = new SimulatedTime();

	private CompanionKeysStore store = new CompanionKeysStore(this.keys, this.time.timer());

	@Test
	void freeLockTakesOneRoundTripAndSoDoesItsRelease() {
		LeaseRequest request = request(1, FORMER);
		CompletionStage<AcquireReply> reply = this.store.acquire(request, true);
		this.keys.roundTrip();
		assertThat(reply).isCompletedWithValueMatching(Granted.class::isInstance);
		CompletionStage<Boolean> released = this.store.release(request);
		this.keys.roundTrip();
		assertThat(released).isCompletedWithValue(true);
		assertThat(this.keys.held()).isEmpty();
	}

	@Test
	void oneOfTwoCallersThatDoNotWaitGetsTheLock() {
		for (int seed = 0; seed < 50; seed++) {
			reset();
			List<CompletableFuture<AcquireReply>> replies = Stream.of(request(1, FORMER), request(2, FORMER))
				.map((request) -> this.store.acquire(request, false).toCompletableFuture())
				.toList();
			this.keys.finish(new Random(seed));
			assertThat(replies).filteredOn((reply) -> reply.join() instanceof Granted).hasSize(1);
		}
	}

	/**
	 * The late reply says that the current key is busy. It must not make the owner give
	 * back the former key, which it holds by then.
	 */
	@Test
	void missingReplyDelaysTheNextRequestOnlyForALimitedTime() {
		StoreListener engine = mock();
		given(engine.responseTimeout()).willReturn(Duration.ofMillis(1));
		this.store.start("here", engine);
		LeaseRequest other = new LeaseRequest(CURRENT, "other#1", TTL);
		this.keys.locks.acquire(other, false);
		LeaseRequest request = request(1, FORMER);
		CompletionStage<AcquireReply> first = this.store.acquire(request, false);
		this.keys.steps.remove(0).run();
		Runnable lateReply = this.keys.steps.remove(0);
		this.keys.locks.release(other);
		this.keys.repliesAtOnce = true;

		CompletionStage<AcquireReply> second = this.store.acquire(request, false);
		this.time.pass(Duration.ofMillis(2));
		assertThat(second).succeedsWithin(Duration.ZERO).isInstanceOf(Granted.class);
		assertThat(first).failsWithin(Duration.ZERO)
			.withThrowableThat()
			.withCauseInstanceOf(LockStoreUnavailableException.class);
		lateReply.run();
		assertThat(this.keys.held()).containsExactlyInAnyOrder(CURRENT, FORMER);
		assertThat(join(this.store.renew(List.of(request)))).containsExactly(RenewReply.RENEWED);
	}

	@Test
	void tokenIsAboveThatOfAHolderBetweenTheTwoGrants() {
		CompletionStage<AcquireReply> reply = this.store.acquire(request(1, FORMER), true);
		this.keys.steps.remove(1).run();
		LeaseRequest other = new LeaseRequest(CURRENT, "other#1", TTL);
		long between = ((Granted) join(this.keys.locks.acquire(other, false))).fencingToken();
		this.keys.locks.release(other);
		this.keys.finish(new Random(1));
		assertThat(((Granted) join(reply)).fencingToken()).isGreaterThan(between);
	}

	/**
	 * Requests of one owner overlap, overtake each other and its releases, and meet an
	 * earlier version that leaves at some point.
	 */
	@Test
	void grantAlwaysCoversBothKeysAndReleaseLeavesNone() {
		int grants = 0;
		for (int seed = 0; seed < 2000; seed++) {
			reset();
			Random random = new Random(seed);
			LeaseRequest old = new LeaseRequest(random.nextBoolean() ? CURRENT : FORMER, "other#1", TTL);
			this.keys.locks.acquire(old, false);
			this.keys.steps.add(() -> this.keys.locks.release(old));
			LeaseRequest request = request(1, FORMER);
			boolean enqueue = random.nextBoolean();
			List<AcquireReply> replies = new ArrayList<>();
			for (int i = 0; i < 3; i++) {
				this.keys.steps.add(() -> this.store.acquire(request, enqueue).thenAccept(replies::add));
			}
			while (this.keys.step(random)) {
				if (replies.stream().anyMatch(Granted.class::isInstance)) {
					assertThat(this.keys.held()).as("seed %d", seed).containsOnly(CURRENT, FORMER);
					grants++;
				}
			}
			assertThat(replies).as("seed %d", seed).hasSize(3);
			if (enqueue || !replies.stream().allMatch(Busy.class::isInstance)) {
				this.store.release(request);
			}
			this.keys.finish(random);
			assertThat(this.keys.held()).as("seed %d", seed).isEmpty();
		}
		assertThat(grants).isGreaterThan(1000);
	}

	@Test
	void waiterAsksForTheFormerKeyOnlyAtFirstAndWhenItHasTheCurrentOne() {
		LeaseRequest holder = request(1, FORMER);
		LeaseRequest waiter = request(2, FORMER);
		this.store.acquire(holder, true);
		this.keys.roundTrip();
		this.keys.commands.clear();
		for (int i = 0; i < 3; i++) {
			this.store.acquire(waiter, true);
			this.keys.roundTrip();
		}
		assertThat(this.keys.commands).containsExactly(CURRENT, FORMER, CURRENT, CURRENT);
		this.store.release(holder);
		this.keys.roundTrip();
		this.keys.commands.clear();
		CompletionStage<AcquireReply> reply = this.store.acquire(waiter, true);
		this.keys.finish(new Random(1));
		assertThat(join(reply)).isInstanceOf(Granted.class);
		assertThat(this.keys.commands).containsExactly(CURRENT, FORMER);
	}

	/**
	 * An owner without that place would get no hint, and leave the lock unused until it
	 * asks again by itself.
	 */
	@Test
	void overlappingRequestsLeaveTheHolderOfTheCurrentKeyItsPlaceForTheFormerOne() {
		int waits = 0;
		for (int seed = 0; seed < 500; seed++) {
			reset();
			LeaseRequest leaving = new LeaseRequest(CURRENT, "other#1", TTL);
			this.keys.locks.acquire(leaving, false);
			this.keys.locks.acquire(new LeaseRequest(FORMER, "other#2", TTL), false);
			LeaseRequest request = request(1, FORMER);
			List<AcquireReply> replies = new ArrayList<>();
			this.store.acquire(request, true).thenAccept(replies::add);
			this.keys.steps.add(() -> {
				this.keys.locks.release(leaving);
				this.store.acquire(request, true).thenAccept(replies::add);
			});
			this.keys.finish(new Random(seed));
			if (replies.stream().anyMatch((reply) -> ((Busy) reply).holder().equals("other#2"))) {
				assertThat(join(this.keys.inspect(FORMER)).waiting()).as("seed %d", seed).isOne();
				waits++;
			}
		}
		assertThat(waits).isEqualTo(500);
	}

	@Test
	void requestsThatArriveDuringAnotherOneShareTheNext() {
		this.keys.locks.acquire(new LeaseRequest(CURRENT, "other#1", TTL), false);
		LeaseRequest request = request(1, FORMER);
		List<CompletionStage<AcquireReply>> replies = Stream.generate(() -> this.store.acquire(request, false))
			.limit(10)
			.toList();
		this.keys.finish(new Random(1));
		assertThat(replies).allMatch((reply) -> join(reply) instanceof Busy);
		assertThat(this.keys.commands).containsExactly(CURRENT, CURRENT);
	}

	@Test
	void tokenIsAboveThatOfAHolderBetweenTheTwoGrantsAfterALostReply() {
		LeaseRequest request = request(1, FORMER);
		this.keys.losesRequestsFor = CURRENT;
		CompletionStage<AcquireReply> failed = this.store.acquire(request, true);
		this.keys.finish(new Random(1));
		assertThat(failed).isCompletedExceptionally();
		this.keys.losesRequestsFor = "";
		LeaseRequest other = new LeaseRequest(CURRENT, "other#1", TTL);
		long between = ((Granted) join(this.keys.locks.acquire(other, false))).fencingToken();
		this.keys.locks.release(other);
		CompletionStage<AcquireReply> reply = this.store.acquire(request, true);
		while (!this.keys.steps.isEmpty()) {
			this.keys.steps.remove(0).run();
		}
		assertThat(((Granted) join(reply)).fencingToken()).isGreaterThan(between);
	}

	@Test
	void releaseRepeatsTheReturnOfAFormerKeyThatFailed() {
		this.keys.locks.acquire(new LeaseRequest(CURRENT, "other#1", TTL), false);
		LeaseRequest request = request(1, FORMER);
		this.keys.losesReleases = true;
		this.store.acquire(request, true);
		this.keys.finish(new Random(1));
		assertThat(this.keys.held()).contains(FORMER);
		this.keys.losesReleases = false;
		this.store.release(request);
		this.keys.finish(new Random(1));
		assertThat(this.keys.held()).containsExactly(CURRENT);
	}

	@Test
	void repliesOfMixedBatchesKeepTheirOrder() {
		this.keys.locks.acquire(new LeaseRequest("busy", "other#1", TTL), false);
		List<LeaseRequest> batch = List.of(new LeaseRequest("busy", "here#1", TTL), request(2, "A", "B"),
				new LeaseRequest("free", "here#3", TTL));
		CompletionStage<List<AcquireReply>> acquired = this.store.recheck(batch);
		this.keys.finish(new Random(1));
		assertThat(join(acquired)).map(Granted.class::isInstance).containsExactly(false, true, true);
		assertThat(join(this.store.renew(batch))).containsExactly(RenewReply.LOST, RenewReply.RENEWED,
				RenewReply.RENEWED);
		this.keys.locks.forceRelease("B");
		assertThat(join(this.store.renew(batch))).containsExactly(RenewReply.LOST, RenewReply.LOST, RenewReply.RENEWED);
		this.keys.finish(new Random(1));
		assertThat(this.keys.held()).containsExactly("busy", "free");
	}

	@Test
	void ownerIdNamesTheFormerKeysThatFitAndKeepsItsPermits() {
		String ownerId = FormerKeyOwnerIds.naming("app@host/1:x-y#17~5", List.of("ü #~+\n", "x".repeat(250), FORMER));
		assertThat(FormerKeyOwnerIds.namedBy(ownerId)).containsExactly("ü #~+\n", FORMER);
		assertThat(NoteText.field(ownerId)).isEqualTo(ownerId);
		String onFormer = FormerKeyOwnerIds.forFormerKey(ownerId, 3, 1);
		assertThat(LeaseRequest.permits(onFormer)).isEqualTo(5);
		assertThat(FormerKeyOwnerIds.ownerOf(onFormer)).isEqualTo(ownerId);
		assertThat(List.of("secret", "a#1=x", "a#1=,", onFormer)).flatMap(FormerKeyOwnerIds::namedBy).isEmpty();
	}

	@Test
	void noDefaultMethodHidesThatOfTheStoreOrTheEngine() throws Exception {
		Class<?> listener = Class.forName(CompanionKeysStore.class.getName() + "$TranslatingListener");
		assertThat(Stream.of(CompanionKeysStore.class, listener).flatMap((type) -> Stream.of(type.getMethods())))
			.filteredOn((method) -> !Modifier.isStatic(method.getModifiers()))
			.noneMatch(Method::isDefault);
	}

	private void reset() {
		this.keys = new SteppedStore();
		this.store = new CompanionKeysStore(this.keys, this.time.timer());
	}

	private static LeaseRequest request(int owner, String... formerKeys) {
		return CompanionKeysClaim.addTo(new LeaseRequest(CURRENT, "here#" + owner, TTL), List.of(formerKeys));
	}

	private static <T> T join(CompletionStage<T> stage) {
		assertThat(stage).isDone();
		return stage.toCompletableFuture().join();
	}

	/**
	 * Takes one step to execute an acquisition or a release, and another to reply.
	 */
	private static final class SteppedStore implements LockStore {

		private final MemoryLockStore locks = new MemoryLockStore();

		private final List<Runnable> steps = new ArrayList<>();

		/**
		 * The keys of the acquisitions and releases.
		 */
		private final List<String> commands = new ArrayList<>();

		private boolean losesReleases;

		private boolean repliesAtOnce;

		private String losesRequestsFor = "";

		void roundTrip() {
			for (int left = 2 * this.steps.size(); left > 0; left--) {
				this.steps.remove(0).run();
			}
		}

		boolean step(Random random) {
			if (this.steps.isEmpty()) {
				return false;
			}
			this.steps.remove(random.nextInt(this.steps.size())).run();
			return true;
		}

		void finish(Random random) {
			while (!this.steps.isEmpty()) {
				step(random);
			}
		}

		List<String> held() {
			return join(this.locks.scan(null, 10)).locks().stream().map(LockState::key).toList();
		}

		private <T> CompletionStage<T> later(Supplier<CompletionStage<T>> command) {
			if (this.repliesAtOnce) {
				return command.get();
			}
			CompletableFuture<T> reply = new CompletableFuture<>();
			this.steps.add(() -> command.get().thenAccept((result) -> this.steps.add(() -> reply.complete(result))));
			return reply;
		}

		@Override
		public CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
			assertThat(request.companionKeys()).isNull();
			if (request.key().equals(this.losesRequestsFor)) {
				return CompletableFuture.failedFuture(new LockStoreUnavailableException("lost", null));
			}
			this.commands.add(request.key());
			return later(() -> this.locks.acquire(request, enqueue));
		}

		@Override
		public CompletionStage<Boolean> release(LeaseRequest request) {
			if (this.losesReleases) {
				throw new LockStoreUnavailableException("lost", null);
			}
			this.commands.add(request.key());
			return later(() -> this.locks.release(request));
		}

		@Override
		public CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
			return this.locks.renew(requests);
		}

		@Override
		public CompletionStage<LockState> inspect(String key) {
			return this.locks.inspect(key);
		}

	}

}

package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockHolder;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.RenewReply;
import io.distributedlock.watch.Holding;
import io.distributedlock.watch.LockView;
import io.distributedlock.watch.Obstacle;
import io.distributedlock.watch.Waiting;
import org.jspecify.annotations.Nullable;

/**
 * The engine as its {@link Watchers} see it. Each {@link Waiting} is a {@link Waiter},
 * and each {@link Holding} a {@link HeldLease}.
 */
final class EngineView implements LockView {

	private final EngineServices services;

	private final QueueRegistry queues;

	private final LeaseWatch watch;

	private final ThreadLeases threadLeases;

	private final Refusals refusals;

	EngineView(EngineServices services, QueueRegistry queues, LeaseWatch watch, ThreadLeases threadLeases) {
		this.services = services;
		this.queues = queues;
		this.watch = watch;
		this.threadLeases = threadLeases;
		this.refusals = new Refusals(services, queues);
	}

	@Override
	public String instance() {
		return this.services.ownerIds().instance();
	}

	@Override
	public @Nullable LockHolder describe(String owner, @Nullable Duration heldFor) {
		return OwnerIds.describe(owner, heldFor);
	}

	@Override
	public long nanoTime() {
		return this.services.clock().nanoTime();
	}

	@Override
	public long timeOfDayAt(long time) {
		return this.services.clock().timeOfDayAt(time);
	}

	@Override
	public List<Waiting> waiters() {
		return Collections.unmodifiableList(this.queues.waiters());
	}

	@Override
	public List<Waiting> waiters(String key) {
		List<Waiting> waiters = new ArrayList<>();
		this.queues.forEachQueue(key, (queue) -> waiters.addAll(queue.waiters()));
		return waiters;
	}

	@Override
	public List<Holding> holders() {
		return Collections.unmodifiableList(this.queues.leases());
	}

	@Override
	public List<Holding> holders(String key) {
		List<HeldLease> leases = new ArrayList<>();
		this.queues.forEachQueue(key, (queue) -> queue.addLeasesTo(leases));
		return Collections.unmodifiableList(leases);
	}

	@Override
	public Stream<Holding> heldByCurrentThread() {
		return this.threadLeases.isEmpty() ? Stream.empty() : this.threadLeases.held().map(Holding.class::cast);
	}

	@Override
	public List<String> keysOfCurrentThread() {
		return ThreadLeases.keys(this.threadLeases.held());
	}

	@Override
	public boolean isKeptOut(Waiting waiting) {
		long now = nanoTime();
		return !waiting.hasEnded() && waiting.remaining(now) > 0 && this.queues.holder((Waiter) waiting, now) != null;
	}

	@Override
	public CompletionStage<Integer> permitsFor(Waiting waiting) {
		int own = waiting.spec().permits();
		Contender contender = (own > 1) ? this.queues.contenderFor((Waiter) waiting) : null;
		if (contender == null) {
			return CompletableFuture.completedStage(own);
		}
		return this.services.store().inspect(waiting.key()).thenApply((state) -> {
			int ahead = Math.max(state.waiters().indexOf(contender.request().owner()), 0);
			return state.waiters().stream().limit(ahead).mapToInt(LeaseRequest::permits).reduce(own, Math::min);
		}).exceptionally((failure) -> own);
	}

	@Override
	public CompletionStage<List<Holding>> confirm(List<Holding> leases) {
		if (leases.isEmpty()) {
			return CompletableFuture.completedStage(List.of());
		}
		List<HeldLease> held = leases.stream().map(HeldLease.class::cast).toList();
		return this.watch.renewOrLose(held, held.stream().map((lease) -> lease.checkRequest(nanoTime())).toList())
			.thenApply((replies) -> IntStream.range(0, leases.size())
				.filter((i) -> replies.get(i) == RenewReply.RENEWED)
				.mapToObj(leases::get)
				.toList());
	}

	@Override
	public @Nullable Duration timeUntilExpiry(Holding lease) {
		Duration limit = ((HeldLease) lease).queueKey().limit();
		if (limit == null) {
			return null;
		}
		long now = nanoTime();
		// A lease that was extended beyond its limit lasts until its validity ends
		return Collections.max(List.of(limit.minusNanos(now - lease.acquiredAt()), lease.remainingValidity(now)));
	}

	@Override
	public @Nullable Obstacle refuse(Waiting waiting, String reason, Set<Obstacle> obstacles, boolean urgent) {
		return this.refusals.refuse((Waiter) waiting, reason, obstacles, urgent);
	}

	@Override
	public @Nullable LockNotAcquiredException giveWay(Waiting waiting,
			BiFunction<Duration, @Nullable LockHolder, LockNotAcquiredException> reason) {
		Waiter waiter = (Waiter) waiting;
		long now = nanoTime();
		SeenHolder holder = this.queues.holder(waiter, now);
		LockNotAcquiredException failure = reason.apply(Duration.ofNanos(now - waiter.startedAt()),
				(holder != null) ? holder.describe(now) : null);
		waiter.heldBy(holder);
		return this.queues.cancel(waiter, failure) ? failure : null;
	}

}

package io.distributedlock.simulation;

import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.store.StoreListener;

/**
 * The faulty network between an {@link Instance} and the {@link Server}. Requests keep
 * their order, and so do replies. The store's messages take their own way, and can
 * overtake a reply.
 */
final class Connection implements LockStore {

	private final Simulation simulation;

	private final Instance instance;

	private final LockStore store;

	private long lastRequestArrives;

	private long lastReplyArrives;

	Connection(Simulation simulation, Instance instance) {
		this.simulation = simulation;
		this.instance = instance;
		this.store = simulation.server.store;
	}

	@Override
	public CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
		return send("acquire", request, () -> this.simulation.server.acquire(request, enqueue));
	}

	@Override
	public CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
		CompletionStage<List<RenewReply>> replies = send("renew", requests, () -> this.store.renew(requests));
		// A store has two ways to report a failed renewal
		return this.simulation.dice.percent(70) ? replies
				: replies.exceptionally((failure) -> Collections.nCopies(requests.size(), RenewReply.UNKNOWN));
	}

	@Override
	public CompletionStage<Boolean> release(LeaseRequest request) {
		return send("release", request, () -> {
			this.simulation.promises.onlyTheHolderCanReleaseItsLock(request);
			return this.store.release(request);
		});
	}

	@Override
	public CompletionStage<Boolean> keep(LeaseRequest request) {
		return send("keep", request, () -> {
			this.simulation.promises.onlyTheHolderCanReleaseItsLock(request);
			return this.store.keep(request);
		});
	}

	@Override
	public CompletionStage<LockState> inspect(String key) {
		return send("inspect", key, () -> this.store.inspect(key));
	}

	@Override
	public CompletionStage<LockState> forceRelease(String key) {
		return send("forceRelease", key, () -> this.simulation.server.forceRelease(key));
	}

	@Override
	public CompletionStage<Boolean> revoke(LeaseRequest lease) {
		return send("revoke", lease, () -> this.simulation.server.revoke(lease));
	}

	@Override
	public CompletionStage<Void> start(String name, StoreListener engine) {
		return this.simulation.server.start(name, new StoreListener() {

			@Override
			public void hinted(String owner) {
				deliver("the turn of", owner, engine::hinted);
			}

			@Override
			public void revoked(String owner) {
				deliver("the forced release of", owner, engine::revoked);
			}

			@Override
			public void checkAll() {
				throw new UnsupportedOperationException("The store in memory never sends this");
			}

		});
	}

	private <T> CompletionStage<T> send(String command, Object argument, Supplier<CompletionStage<T>> operation) {
		CompletableFuture<T> reply = new CompletableFuture<>();
		if (this.instance.suffers(Fault.REFUSED_REQUESTS)) {
			this.instance.later(0, () -> fail(reply, command, argument));
			return reply;
		}
		this.lastRequestArrives = arrival(this.lastRequestArrives, Fault.STALLED_REQUESTS);
		this.simulation.at(this.lastRequestArrives, () -> {
			T result = this.simulation.server.execute(operation);
			this.simulation.history.add("    store:", command, argument, "->", result);
			this.lastReplyArrives = arrival(this.lastReplyArrives, Fault.STALLED_REPLIES);
			this.instance.at(this.lastReplyArrives, this.instance.suffers(Fault.LOST_REPLIES)
					? () -> fail(reply, command, argument) : () -> reply.complete(result));
		});
		return reply;
	}

	private void fail(CompletableFuture<?> reply, String command, Object argument) {
		this.simulation.history.add(this.instance, "gets no reply to", command, argument);
		reply.completeExceptionally(new LockStoreUnavailableException("The connection is broken", null));
	}

	private void deliver(String subject, String owner, Consumer<String> engine) {
		if (!this.instance.suffers(Fault.LOST_HINTS) && !this.instance.suffers(Fault.REFUSED_REQUESTS)) {
			this.instance.at(usualArrival(), () -> {
				this.simulation.history.add(this.instance, "hears of", subject, owner);
				engine.accept(owner);
			});
		}
	}

	private long arrival(long ofPrevious, Fault stall) {
		return Math.max(usualArrival(), Math.max(ofPrevious, this.instance.outages.endOf(stall)));
	}

	private long usualArrival() {
		long latency = this.simulation.scenario.latency();
		return this.simulation.now() + latency / 2 + this.simulation.dice.nextLong(latency);
	}

}

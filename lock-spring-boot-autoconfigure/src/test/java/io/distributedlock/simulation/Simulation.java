package io.distributedlock.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

import io.distributedlock.engine.SimulatedTime;

/**
 * One run: three real engines share a store in memory, behind a faulty network. All of it
 * happens on one thread and in simulated time, so a seed always gives the same
 * {@link History}.
 * <p>
 * The seed decides a {@link Scenario}. Each {@link Call} then asks the engine of its
 * {@link Instance} for a {@link Lock}, and the engine asks the {@link Server} through a
 * {@link Connection}. Meanwhile, {@link Faults} strike. After every event, the
 * {@link Promises}, {@link LeaseChecks} and {@link WaitChecks} compare what the callers
 * believe with what the store has.
 */
final class Simulation {

	/**
	 * The longest time between two checks. An engine that hangs causes no event.
	 */
	private static final Duration STEP = Duration.ofMillis(250);

	private static final long TIME_LIMIT = Nanos.seconds(600);

	/**
	 * The last task of an idle engine sums up its warnings, within two minutes.
	 */
	private static final Duration TIME_TO_REST = Duration.ofMinutes(5);

	final SimulatedTime time = new SimulatedTime();

	final History history = new History(this.time);

	final Server server = new Server(this.time);

	final Dice dice;

	final Scenario scenario;

	final List<Lock> locks;

	final List<Instance> instances;

	final Faults faults;

	final Promises promises;

	final WaitChecks waitChecks;

	final LeaseChecks leaseChecks;

	private final List<Call> calls = new ArrayList<>();

	Simulation(long seed) {
		this.dice = new Dice(seed);
		this.scenario = Scenario.roll(this.dice);
		int fewestLocks = this.scenario.options().contains(Option.SEVERAL_KEYS) ? 2 : 1;
		this.locks = Stream.of("x", "y", "z")
			.limit(fewestLocks + this.dice.nextLong(2))
			.map((key) -> new Lock(key, this.dice))
			.toList();
		this.instances = Stream.of("A", "B", "C").map((name) -> new Instance(this, name)).toList();
		this.faults = new Faults(this);
		this.promises = new Promises(this);
		this.waitChecks = new WaitChecks(this);
		this.leaseChecks = new LeaseChecks(this);
	}

	void run() {
		planCalls();
		this.faults.plan();
		passUntil(() -> now() >= this.scenario.period());
		passUntil(() -> this.calls.stream().allMatch(Call::isOver) && this.faults.areOverAt(now()));
		// What the last call has left in the store shows within a second
		long end = now() + Nanos.seconds(1);
		passUntil(() -> now() >= end);
		this.time.pass(TIME_TO_REST);
		this.instances.forEach(this.promises::nothingIsLeftBehindInTheJvm);
	}

	private void passUntil(BooleanSupplier condition) {
		while (!condition.getAsBoolean()) {
			this.time.pass(STEP);
			check();
			if (now() > TIME_LIMIT) {
				throw new BrokenPromise("Every wait ends", "a caller still waits for its release");
			}
		}
	}

	private void planCalls() {
		for (long i = 0; i < this.scenario.calls(); i++) {
			Instance instance = this.dice.oneOf(this.instances);
			instance.at(this.dice.nextLong(this.scenario.period()), () -> {
				Call call = new Call(this, instance, this.calls.size() + 1);
				this.calls.add(call);
				call.begin();
			});
		}
	}

	void at(long due, Runnable task) {
		this.time.schedule(() -> {
			int events = this.history.size();
			task.run();
			if (this.history.size() > events) {
				check();
			}
		}, due - now());
	}

	private void check() {
		long now = now();
		for (Lock lock : this.locks) {
			this.promises.check(lock, now);
			this.leaseChecks.check(lock, now);
			this.waitChecks.check(lock, now);
		}
	}

	long now() {
		return this.time.nanoTime();
	}

}

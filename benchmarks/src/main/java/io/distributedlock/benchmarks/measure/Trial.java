package io.distributedlock.benchmarks.measure;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

import io.distributedlock.benchmarks.contestant.ClientSettings;
import io.distributedlock.benchmarks.contestant.Contestant;
import io.distributedlock.benchmarks.redis.CommandMonitor;
import io.distributedlock.benchmarks.redis.CommandOrigins;
import io.distributedlock.benchmarks.redis.CommandStats;
import io.distributedlock.benchmarks.redis.Quorum;
import io.distributedlock.benchmarks.redis.RedisServer;
import io.distributedlock.benchmarks.task.CloseClient;
import io.distributedlock.benchmarks.task.OpenClient;
import io.distributedlock.benchmarks.task.PairLoop;
import io.distributedlock.benchmarks.task.PairLoopResult;
import io.distributedlock.benchmarks.task.ReadCpu;
import io.distributedlock.benchmarks.task.ThreadKind;
import io.distributedlock.benchmarks.worker.Worker;

/**
 * The turn of one contestant in one round. Begins with an empty Redis and new
 * connections.
 * <p>
 * Commands are counted by {@code INFO commandstats}, which includes the calls within
 * scripts. A short {@code MONITOR} before the measurement tells which share comes from
 * clients.
 */
final class Trial {

	private final Stage stage;

	private final Table measure;

	private final List<RedisServer> servers;

	private final Contestant contestant;

	private final boolean first;

	private final List<Worker> opened = new ArrayList<>();

	private final CompilerWatch watch = CompilerWatch.of(this.opened);

	private final DoubleSummaryStatistics compiling = new DoubleSummaryStatistics();

	private boolean warmUpCutShort;

	Trial(Stage stage, Table measure, List<RedisServer> servers, Contestant contestant, boolean first) {
		this.stage = stage;
		this.measure = measure;
		this.servers = servers;
		this.contestant = contestant;
		this.first = first;
		servers.forEach(RedisServer::deleteKeys);
	}

	Effort effort() {
		return this.stage.effort();
	}

	/**
	 * Return the server, or one of the nodes of a quorum.
	 */
	RedisServer redis() {
		return this.servers.get(0);
	}

	Quorum quorum() {
		return this.stage.quorum();
	}

	ClientSettings settings() {
		return ClientSettings.defaults(this.servers.stream().map(RedisServer::port).toList(), redis().isInCluster());
	}

	/**
	 * Repeat a load until the compilers of all connected instances rest.
	 */
	void warmUp(CompilerWatch.Load load) throws InterruptedException {
		// In later rounds, only the connections are new
		int quietSteps = this.first ? CompilerWatch.QUIET_STEPS : 1;
		CompilerWatch.WarmUp warmUp = this.watch.warmUp(load, effort().warmUp(), quietSteps,
				effort().warmUpBound(this.first));
		this.stage.tell(this.measure, this.contestant.title(), warmUp);
		this.warmUpCutShort = !warmUp.rested();
	}

	/**
	 * Measure time or CPU, while watching the compilers of all connected instances.
	 */
	<R> R measure(Callable<R> measurement) throws Exception {
		this.watch.start();
		R result = measurement.call();
		this.compiling.accept(this.watch.stop());
		return result;
	}

	/**
	 * Add what the compilers did, if anything was {@linkplain #measure measured} that
	 * depends on them.
	 */
	Sample withCompiler(Sample sample) {
		return (this.compiling.getCount() > 0) ? sample.withCompiler(this.warmUpCutShort, this.compiling.getMax())
				: sample;
	}

	/**
	 * Connect one of the contestant's instances.
	 */
	Worker open(int instance, ClientSettings settings) throws InterruptedException {
		Worker worker = this.stage.workers().get(this.contestant, instance);
		this.opened.add(worker);
		worker.call(new OpenClient(this.contestant, settings));
		return worker;
	}

	/**
	 * Connect several of the contestant's instances.
	 */
	List<Worker> open(int instances) throws InterruptedException {
		this.stage.workers().start(this.contestant, instances);
		List<Worker> workers = new ArrayList<>();
		for (int i = 0; i < instances; i++) {
			workers.add(open(i, settings()));
		}
		return workers;
	}

	/**
	 * Acquire and release locks that nobody else wants: warm up, watch, measure.
	 */
	Counted<PairLoopResult> pairs(int threads, ThreadKind kind) throws Exception {
		Worker worker = open(0, settings());
		return count((time) -> worker.call(new PairLoop(threads, kind, time)));
	}

	/**
	 * Do something three times: to warm up, to watch where the commands come from, and to
	 * measure it.
	 */
	<R> Counted<R> count(Action<R> action) throws Exception {
		warmUp(action::run);
		CommandMonitor monitor = redis().monitor();
		action.run(effort().watch());
		CommandOrigins origins = monitor.stop(redis());
		CommandStats before = redis().commandStats();
		R result = measure(() -> action.run(effort().time()));
		CommandStats commands = redis().commandStats().since(before);
		return new Counted<>(result, commands.byClients(origins), commands.all());
	}

	/**
	 * Count what clients send while the contestant is left to itself.
	 */
	double commandsPerSecond(Duration time) throws IOException, InterruptedException {
		CommandMonitor monitor = redis().monitor();
		CommandStats before = redis().commandStats();
		long start = System.nanoTime();
		pause(time);
		CommandStats commands = redis().commandStats().since(before);
		double seconds = (System.nanoTime() - start) / 1e9;
		return commands.byClients(monitor.stop(redis())) / seconds;
	}

	/**
	 * Measure what an instance costs while it is left to itself.
	 */
	Upkeep upkeep(Worker worker, Duration time) throws Exception {
		return measure(() -> {
			long cpu = worker.call(new ReadCpu());
			double commands = commandsPerSecond(time);
			return new Upkeep(commands, 100.0 * (worker.call(new ReadCpu()) - cpu) / time.toNanos());
		});
	}

	static void pause(Duration time) throws InterruptedException {
		TimeUnit.NANOSECONDS.sleep(time.toNanos());
	}

	/**
	 * Disconnect.
	 */
	void end() throws InterruptedException {
		for (Worker worker : this.opened) {
			worker.call(new CloseClient());
		}
	}

	/**
	 * Something that takes a given time.
	 *
	 * @param <R> the type of its result
	 */
	interface Action<R> {

		R run(Duration time) throws InterruptedException;

	}

	/**
	 * A result with the number of commands that it took.
	 *
	 * @param <R> the type of the result
	 * @param result the result
	 * @param commands how many commands clients sent
	 * @param calls how many commands Redis executed, those within scripts included
	 */
	record Counted<R>(R result, double commands, double calls) {

	}

	/**
	 * What an instance costs while it is left to itself.
	 *
	 * @param commandsPerSecond what clients sent
	 * @param cpuPercent the CPU time of its JVM
	 */
	record Upkeep(double commandsPerSecond, double cpuPercent) {

	}

}

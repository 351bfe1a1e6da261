package io.distributedlock.metrics.drill;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;

/**
 * The instances and servers of the drill, and the threads that call them.
 */
final class Fleet implements AutoCloseable {

	private final Deque<AutoCloseable> resources = new ArrayDeque<>();

	private final List<Instance> instances = new ArrayList<>();

	private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

	private final ExecutorService callers = Executors.newVirtualThreadPerTaskExecutor();

	private final AtomicLong ids = new AtomicLong();

	List<Instance> instances() {
		return this.instances;
	}

	<T extends AutoCloseable> T own(T resource) {
		this.resources.push(resource);
		return resource;
	}

	RedisServerProcess startRedis() {
		return own(RedisServerProcess.start());
	}

	Instance start(String service, RedisEndpoint redis, Class<?>... beans) {
		return start(service, redis, List.of(), beans);
	}

	Instance start(String service, RedisEndpoint redis, List<String> properties, Class<?>... beans) {
		List<String> all = new ArrayList<>(properties);
		all.add("spring.data.redis.host=" + redis.host());
		all.add("spring.data.redis.port=" + redis.port());
		Instance instance = own(new Instance(service, all, beans));
		this.instances.add(instance);
		return instance;
	}

	Instance startOnRedlock(String service, RedisEndpoint... nodes) {
		String uris = Stream.of(nodes)
			.map((node) -> "redis://" + node.host() + ":" + node.port())
			.collect(Collectors.joining(","));
		return start(service, nodes[0], List.of("distributed-lock.redlock.nodes=" + uris,
				"distributed-lock.redlock.nodes-persist-every-write=true"));
	}

	/**
	 * Repeat a call until the drill ends, whether it fails, hangs or succeeds.
	 */
	void every(Duration interval, Call call) {
		this.timer.scheduleAtFixedRate(() -> now(call), 0, interval.toMillis(), TimeUnit.MILLISECONDS);
	}

	void after(Duration delay, Call call) {
		this.timer.schedule(() -> now(call), delay.toMillis(), TimeUnit.MILLISECONDS);
	}

	void now(Call call) {
		this.callers.submit(() -> {
			call.run(this.ids.incrementAndGet());
			return true;
		});
	}

	@Override
	public void close() throws Exception {
		this.timer.shutdownNow();
		this.callers.shutdownNow();
		for (AutoCloseable resource : this.resources) {
			resource.close();
		}
	}

	/**
	 * Runs on a thread of its own, with a new ID.
	 */
	interface Call {

		void run(long id) throws Exception;

	}

}

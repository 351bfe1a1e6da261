package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.lettuce.core.cluster.SlotHash;

/**
 * A Redis Cluster of three primaries, started when it is first needed.
 */
public final class Cluster implements AutoCloseable {

	private static final int SIZE = 3;

	private static final long START_TIMEOUT = Duration.ofSeconds(30).toNanos();

	private final ServerSettings settings;

	private final List<RedisServer> masters = new ArrayList<>();

	/**
	 * Create a Cluster, not started.
	 * @param settings the settings of each primary
	 */
	public Cluster(ServerSettings settings) {
		this.settings = settings;
	}

	/**
	 * Return the primaries.
	 * @return the running servers
	 */
	public List<RedisServer> masters() {
		try {
			while (this.masters.size() < SIZE) {
				addMaster(this.masters.size());
			}
			awaitAgreement();
		}
		catch (IOException | InterruptedException ex) {
			throw new IllegalStateException("The Cluster does not start", ex);
		}
		return List.copyOf(this.masters);
	}

	private void addMaster(int index) throws IOException, InterruptedException {
		RedisServer master = RedisServer.startForCluster(this.settings);
		this.masters.add(master);
		master.join(this.masters.get(0),
				IntStream.range(SlotHash.SLOT_COUNT * index / SIZE, SlotHash.SLOT_COUNT * (index + 1) / SIZE)
					.toArray());
	}

	private void awaitAgreement() throws InterruptedException {
		long start = System.nanoTime();
		while (!this.masters.stream().allMatch(RedisServer::knowsAllSlots)) {
			if (System.nanoTime() - start > START_TIMEOUT) {
				throw new IllegalStateException("The masters of the Cluster do not find each other");
			}
			TimeUnit.MILLISECONDS.sleep(50);
		}
	}

	@Override
	public void close() {
		this.masters.forEach(RedisServer::close);
	}

}

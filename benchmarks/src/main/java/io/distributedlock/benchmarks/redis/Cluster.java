package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

import io.lettuce.core.cluster.SlotHash;

/**
 * A Redis Cluster of three masters, started when it is first needed.
 */
public final class Cluster implements AutoCloseable {

	private static final int SIZE = 3;

	private final ServerSettings settings;

	private final List<RedisServer> masters = new ArrayList<>();

	/**
	 * Create a Cluster, not started.
	 * @param settings the settings of each master
	 */
	public Cluster(ServerSettings settings) {
		this.settings = settings;
	}

	/**
	 * Return the masters.
	 * @return the running servers
	 */
	public List<RedisServer> masters() {
		try {
			while (this.masters.size() < SIZE) {
				addMaster(this.masters.size());
			}
			Agreement.await(() -> this.masters.stream().allMatch(RedisServer::knowsAllSlots));
		}
		catch (IOException | InterruptedException ex) {
			throw new IllegalStateException("The Cluster does not start", ex);
		}
		return List.copyOf(this.masters);
	}

	private void addMaster(int index) throws IOException, InterruptedException {
		RedisServer master = RedisServer.startForCluster(this.settings);
		this.masters.add(master);
		master.join(this.masters.get(0), slotsOf(index));
	}

	static int[] slotsOf(int master) {
		return IntStream.range(SlotHash.SLOT_COUNT * master / SIZE, SlotHash.SLOT_COUNT * (master + 1) / SIZE)
			.toArray();
	}

	@Override
	public void close() {
		this.masters.forEach(RedisServer::close);
	}

}

package io.distributedlock.job;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.job.KeyHistory.Report;
import io.distributedlock.store.JobRecordStore.Snapshot;
import org.jspecify.annotations.Nullable;

/**
 * What this instance knows of a job's runs, as one {@link KeyHistory} for each of its
 * keys. It reads the state of those keys for the endpoint and the gauges.
 */
final class JobHistory {

	/**
	 * How many keys of one job are remembered, and read for one report.
	 */
	static final int MAX_KEYS = 1000;

	private final String name;

	private final JobDefinition job;

	private final @Nullable KeyIndex index;

	/**
	 * The keys, beginning with the one that was not called for the longest time.
	 */
	private final Map<String, KeyHistory> keys = new LinkedHashMap<>(16, 0.75f, true);

	/**
	 * Create a job.
	 * @param name the name, or the whole key if that is constant
	 * @param index the list of its keys in the store, or null if the key is constant
	 */
	JobHistory(String name, JobDefinition job, @Nullable KeyIndex index) {
		this.name = name;
		this.job = job;
		this.index = index;
		if (index == null) {
			this.keys.put(name, new KeyHistory(name, job));
		}
	}

	JobDefinition job() {
		return this.job;
	}

	@Nullable KeyIndex index() {
		return this.index;
	}

	synchronized KeyHistory ofKey(String key) {
		KeyHistory history = this.keys.get(key);
		if (history == null) {
			if (this.keys.size() >= MAX_KEYS) {
				// Forget a healthy key first, so that a failing one stays visible
				Collection<KeyHistory> all = this.keys.values();
				this.keys.remove(all.stream()
					.filter((each) -> !each.isFailing())
					.findFirst()
					.orElse(all.iterator().next())
					.key());
			}
			history = new KeyHistory(key, this.job);
			this.keys.put(key, history);
		}
		return history;
	}

	synchronized List<KeyHistory> histories() {
		return List.copyOf(this.keys.values());
	}

	/**
	 * Begin to read the state of the keys that this or another instance has run.
	 * @param requests gives the requests for a key
	 * @param tasks the tasks of this instance
	 * @return waits for the replies, and gives the reports ordered by key. Do not call it
	 * on a thread of the store, because it asks the scheduler, which can block
	 */
	Supplier<List<Report>> read(Function<String, JobRequests> requests, TaskRegistry tasks) {
		Map<String, KeyHistory> own = histories().stream()
			.collect(Collectors.toMap(KeyHistory::key, Function.identity()));
		CompletableFuture<Set<String>> listed = (this.index != null) ? this.index.read()
				: CompletableFuture.completedFuture(Set.of());
		CompletableFuture<Map<String, CompletableFuture<Snapshot>>> replies = listed.thenApply((others) -> {
			Map<String, CompletableFuture<Snapshot>> byKey = new TreeMap<>();
			Stream.concat(own.keySet().stream(), others.stream())
				.distinct()
				.limit(MAX_KEYS)
				.forEach((key) -> byKey.put(key, requests.apply(key).peek()));
			return byKey;
		});
		return () -> {
			List<Report> reports = new ArrayList<>();
			JobRegistry.await(replies).forEach((key, reply) -> {
				Snapshot snapshot = JobRegistry.await(reply);
				KeyHistory history = own.get(key);
				if (history != null && snapshot.text().isEmpty() && this.index != null
						&& history.isAbandoned(snapshot.time())) {
					forget(key);
				}
				else if (history != null || !snapshot.text().isEmpty()) {
					reports.add(((history != null) ? history : new KeyHistory(key, this.job)).report(snapshot, tasks));
				}
			});
			return reports;
		};
	}

	private synchronized void forget(String key) {
		this.keys.remove(key);
	}

	JobSummary summary(List<Report> reports) {
		return new JobSummary(this.name, reports.stream().mapToLong(Report::lastSuccess).max().orElse(0),
				reports.stream().mapToLong((report) -> report.status().overdueMillis()).max().orElse(0),
				reports.stream().anyMatch(Report::failing));
	}

}

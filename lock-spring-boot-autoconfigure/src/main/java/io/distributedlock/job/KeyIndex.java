package io.distributedlock.job;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.store.JobRecordStore.Snapshot;

/**
 * Lists the keys of a job in the store, so that an instance can show them before it has
 * run any. The list is a record like that of a job, with a lock of its own. It is written
 * in the background after a run, and no run depends on it.
 */
final class KeyIndex {

	private static final PrintableLog logger = PrintableLog.of(KeyIndex.class);

	private static final String KEYS = "keys";

	/**
	 * Longer keys are not listed, which bounds the size of the list.
	 */
	private static final Pattern ENCODED_KEY = Pattern.compile("(?:[\\w.*+-]|%[0-9A-F]{2}){1,200}+");

	/**
	 * One write covers the keys of all runs within this time.
	 */
	private static final long PAUSE = TimeUnit.SECONDS.toNanos(1);

	private static final long REFRESH = Duration.ofDays(1).toMillis();

	private static final int TRIES = 3;

	private final Supplier<JobRequests> requests;

	private final AtomicBoolean planned = new AtomicBoolean();

	KeyIndex(Supplier<JobRequests> requests) {
		this.requests = requests;
	}

	/**
	 * Return the key of the list. No lock has it, because a name has no {@code #}.
	 */
	static String keyOf(String name) {
		return name + "#keys";
	}

	CompletableFuture<Set<String>> read() {
		return this.requests.get()
			.peek()
			.thenApply((snapshot) -> keys(new JobRecord(snapshot.text()))
				.map((key) -> URLDecoder.decode(key, StandardCharsets.UTF_8))
				.collect(Collectors.toCollection(LinkedHashSet::new)));
	}

	private static Stream<String> keys(JobRecord record) {
		return Stream.of(record.text(KEYS).split(",", -1)).filter(ENCODED_KEY.asMatchPredicate());
	}

	/**
	 * Add the keys of a job to the list soon.
	 * @param lockTtl for how long to lock the list
	 * @param ttl for how long to keep it
	 */
	void update(JobHistory job, Duration lockTtl, Duration ttl) {
		// A store in memory needs no list, as no other instance could read it
		if (this.requests.get().isShared()) {
			plan(job, lockTtl, ttl, TRIES);
		}
	}

	@SuppressWarnings("FutureReturnValueIgnored")
	private void plan(JobHistory job, Duration lockTtl, Duration ttl, int tries) {
		if (tries > 0 && this.planned.compareAndSet(false, true)) {
			LockTimer.SHARED.schedule(() -> {
				this.planned.set(false);
				write(job, lockTtl, ttl).exceptionally((failure) -> {
					logger.debug("The keys of a job were not listed in the store", failure);
					return true;
				}).thenAccept((done) -> plan(job, lockTtl, ttl, done ? 0 : tries - 1));
			}, PAUSE);
		}
	}

	/**
	 * Write the list, unless it is up to date.
	 * @return false if another instance is writing it
	 */
	@SuppressWarnings("FutureReturnValueIgnored")
	private CompletableFuture<Boolean> write(JobHistory job, Duration lockTtl, Duration ttl) {
		List<String> own = job.histories()
			.stream()
			.map((history) -> URLEncoder.encode(history.key(), StandardCharsets.UTF_8))
			.filter(ENCODED_KEY.asMatchPredicate())
			.toList();
		JobRequests list = this.requests.get();
		String owner = UUID.randomUUID().toString();
		return list.peek().thenCompose((before) -> {
			if (isUpToDate(before, own)) {
				return CompletableFuture.completedFuture(true);
			}
			return list.tryLock(owner, lockTtl).thenCompose((token) -> {
				if (token.isEmpty()) {
					return CompletableFuture.completedFuture(false);
				}
				return list.peek()
					.thenCompose((snapshot) -> list.write(owner, Math.max(snapshot.version(), token.getAsLong()) + 1,
							merge(snapshot, own), ttl))
					.whenComplete((held, failure) -> list.release(owner));
			});
		});
	}

	private static boolean isUpToDate(Snapshot snapshot, List<String> own) {
		JobRecord record = new JobRecord(snapshot.text());
		return snapshot.time() - record.number(JobRecord.START).orElse(0) < REFRESH
				&& keys(record).collect(Collectors.toSet()).containsAll(own);
	}

	private static String merge(Snapshot snapshot, List<String> own) {
		JobRecord record = new JobRecord(snapshot.text());
		Set<String> keys = keys(record).collect(Collectors.toCollection(LinkedHashSet::new));
		own.forEach(keys::remove);
		keys.addAll(own);
		record.set(KEYS,
				keys.stream().skip(Math.max(keys.size() - JobHistory.MAX_KEYS, 0)).collect(Collectors.joining(",")));
		record.set(JobRecord.START, snapshot.time());
		return record.toString();
	}

}

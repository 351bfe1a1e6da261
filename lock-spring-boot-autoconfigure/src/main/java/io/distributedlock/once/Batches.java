package io.distributedlock.once;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

import io.distributedlock.LockLeases;
import io.distributedlock.internal.Futures;
import io.distributedlock.once.OnceFor.Mark;

/**
 * Limits how many requests for the marks of one call are under way.
 */
final class Batches {

	private Batches() {
	}

	/**
	 * Send a request for each mark, in batches, until one fails.
	 */
	static CompletableFuture<Void> forAll(List<Mark> marks, Function<Mark, CompletionStage<?>> request) {
		CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
		for (int from = 0; from < marks.size(); from += LockLeases.MAX_BATCH) {
			List<Mark> batch = marks.subList(from, Math.min(from + LockLeases.MAX_BATCH, marks.size()));
			all = all.thenCompose((before) -> Futures.allOf(batch.stream().map(request)));
		}
		return all;
	}

}

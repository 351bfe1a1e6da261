package io.distributedlock.transaction;

import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.once.OnceCall;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.core.Ordered;
import org.springframework.transaction.reactive.TransactionSynchronization;

/**
 * A synchronization that tells a reactive call with {@code onceFor} whether a transaction
 * was committed. It has the highest precedence and reports in {@code afterCommit},
 * because Spring skips all later synchronizations if one fails after the commit.
 */
abstract class ReactiveCommits implements TransactionSynchronization, Ordered {

	/**
	 * Watch the transaction of which a call is a part.
	 */
	static TransactionSynchronization ofCaller(OnceCall call) {
		return new ReactiveCommits() {

			@Override
			Mono<Void> completed(boolean committed) {
				// The transaction continues on another thread, because the future may
				// complete on one that must not run code of the application
				return Mono.fromFuture(() -> call.callerCompleted(committed), true)
					.publishOn(Schedulers.boundedElastic());
			}

		};
	}

	/**
	 * Watch the transaction that spans a call. The synchronization is also added to
	 * nested transactions, and ignores their ends.
	 */
	static TransactionSynchronization inside(OnceCall call) {
		AtomicInteger suspended = new AtomicInteger();
		return new ReactiveCommits() {

			@Override
			public Mono<Void> suspend() {
				return Mono.fromRunnable(suspended::incrementAndGet);
			}

			@Override
			public Mono<Void> resume() {
				return Mono.fromRunnable(suspended::decrementAndGet);
			}

			@Override
			Mono<Void> completed(boolean committed) {
				return Mono.fromRunnable(() -> {
					if (suspended.get() == 0) {
						call.ownCompleted(committed);
					}
				});
			}

		};
	}

	abstract Mono<Void> completed(boolean committed);

	@Override
	public Mono<Void> afterCommit() {
		return completed(true);
	}

	@Override
	public Mono<Void> afterCompletion(int status) {
		return (status != STATUS_COMMITTED) ? completed(false) : Mono.empty();
	}

	@Override
	public int getOrder() {
		return Ordered.HIGHEST_PRECEDENCE;
	}

}

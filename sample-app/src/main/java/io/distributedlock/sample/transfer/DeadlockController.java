package io.distributedlock.sample.transfer;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockDeadlockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.sample.SlowMotion;

import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

/**
 * Provokes a deadlock with two transfers in opposite directions.
 */
@RestController
class DeadlockController {

	private final Accounts accounts;

	private final SlowMotion slowMotion;

	DeadlockController(Accounts accounts, SlowMotion slowMotion) {
		this.accounts = accounts;
		this.slowMotion = slowMotion;
	}

	@PostMapping("/transfers/deadlock")
	@DistributedLock(name = "transfers", waitTime = "0")
	Outcome provoke() {
		CountDownLatch debited = new CountDownLatch(2);
		CountDownLatch watched = new CountDownLatch(1);
		Runnable afterDebit = () -> {
			debited.countDown();
			await(watched, Duration.ofMinutes(1));
		};
		CompletableFuture<List<LockDeadlockException.Link>> transfers = transfer("A", "B", afterDebit)
			.thenCombine(transfer("B", "A", afterDebit), (first, second) -> first.isEmpty() ? second : first);
		await(debited, Duration.ofSeconds(10));
		this.slowMotion.pause();
		long start = System.nanoTime();
		watched.countDown();
		try {
			List<LockDeadlockException.Link> cycle = transfers.join();
			return new Outcome(cycle, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
		}
		catch (CompletionException ex) {
			// If both had their first account, they have waited only for each other
			if (ex.getCause() instanceof LockNotAcquiredException && debited.getCount() == 0) {
				throw new ResponseStatusException(HttpStatus.SERVICE_UNAVAILABLE,
						"The deadlock went undetected until a transfer timed out. "
								+ "That happens while Redis does not answer.");
			}
			throw ex;
		}
	}

	/**
	 * Run a transfer on a thread of its own.
	 * @return the cycle if this transfer gave way, or an empty list if it succeeded
	 */
	private CompletableFuture<List<LockDeadlockException.Link>> transfer(String from, String to, Runnable afterDebit) {
		return CompletableFuture.supplyAsync(() -> {
			try {
				this.accounts.debit(from, () -> {
					afterDebit.run();
					this.accounts.credit(to);
					// After a release by force, both transfers get through
					LockLease.current().ifPresent(LockLease::ensureHeld);
				});
				return List.of();
			}
			catch (LockDeadlockException ex) {
				return ex.getCycle();
			}
		}, (task) -> new Thread(task, "Transfer from %s to %s".formatted(from, to)).start());
	}

	private static void await(CountDownLatch latch, Duration timeout) {
		try {
			latch.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	/**
	 * How the transfers ended.
	 *
	 * @param cycle the deadlock, beginning with the transfer that gave way; empty if
	 * there was none
	 * @param millis how long both took once they wanted the other account
	 */
	record Outcome(List<LockDeadlockException.Link> cycle, long millis) {
	}

}

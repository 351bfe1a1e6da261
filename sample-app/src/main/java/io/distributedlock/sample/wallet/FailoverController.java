package io.distributedlock.sample.wallet;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.sample.SlowMotion;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.AutowireCapableBeanFactory;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * Lets a second deposit overtake the first, as after a failover that has lost the lock.
 */
@RestController
class FailoverController implements DisposableBean {

	/**
	 * Stands for another instance whose Redis has never seen the lock.
	 */
	private final LockTemplate elsewhere = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private final Wallet wallet;

	private final SlowMotion slowMotion;

	FailoverController(Wallet wallet, SlowMotion slowMotion, AutowireCapableBeanFactory beans) {
		this.wallet = wallet;
		this.slowMotion = slowMotion;
		// Connects these locks to the transactions, as if they were a bean
		beans.initializeBean(this.elsewhere, "elsewhere");
	}

	@PostMapping("/wallet/failover")
	@DistributedLock(name = "failover", waitTime = "0")
	Outcome failOver(@RequestParam boolean fenced) {
		this.wallet.empty();
		Optional<LockLease> outer = LockLease.current();
		AtomicBoolean unaware = new AtomicBoolean();
		Runnable overtake = () -> {
			this.slowMotion.pause();
			CompletableFuture
				.runAsync(() -> depositElsewhere(10, fenced), (task) -> new Thread(task, "Second deposit").start())
				.join();
			unaware.set(isHeld(outer) && isHeld(LockLease.current()));
		};
		try {
			if (fenced) {
				this.wallet.depositFenced(100, overtake);
			}
			else {
				this.wallet.deposit(100, overtake);
			}
			return new Outcome(110, this.wallet.balance(), false);
		}
		catch (LockLostException ex) {
			// A deposit that knows of a lost lock rolls back even without the fence
			boolean refusedByFence = fenced && unaware.get();
			return new Outcome(10, this.wallet.balance(), !refusedByFence);
		}
	}

	private static boolean isHeld(Optional<LockLease> lease) {
		return lease.filter(LockLease::isHeld).isPresent();
	}

	private void depositElsewhere(int amount, boolean fenced) {
		this.elsewhere.execute(LockSpec.of(fenced ? "wallet" : "unfenced-wallet").withFenced(fenced), (lease) -> {
			this.wallet.add(amount, lease::ensureHeld);
			return amount;
		});
	}

	@Override
	public void destroy() {
		this.elsewhere.stop();
	}

	/**
	 * How the deposits ended.
	 *
	 * @param confirmed the sum of the deposits that succeeded
	 * @param balance what the wallet has
	 * @param disturbed whether the first deposit was told that it had lost a lock, as
	 * happens after a release by force
	 */
	record Outcome(int confirmed, int balance, boolean disturbed) {
	}

}

package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A forced release while the grant of a hand-over is under way.
 */
@Tag("boot-neutral")
class ForcedReleaseTests {

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final ControlledStore store = this.world.store;

	private CompletableFuture<LockLease> call;

	@BeforeEach
	void beginHandOver() {
		this.world.takeElsewhere("k");
		this.call = this.world.template.acquireAsync(LockSpec.of("k").withWaitTime(Duration.ofMinutes(1)));
		this.store.acquire = Fate.DELAY_REPLY;
		this.world.releaseElsewhere("k");
	}

	@Test
	void holderNoticesItFromTheMessageOfTheStore() {
		this.store.locks.forceRelease("k");
		assertThat(receiveGrant().isHeld()).isFalse();
	}

	@Test
	void holderNoticesItWithoutAMessageIfItsOwnInstanceHasForcedIt() {
		this.store.revocation = Fate.LOSE_REPLY;
		this.world.template.forceRelease("k");
		assertThat(receiveGrant().isHeld()).isFalse();
	}

	@Test
	void messageAloneEndsNoLease() {
		this.store.engine.revoked(this.store.holder("k"));
		try (LockLease lease = receiveGrant()) {
			assertThat(lease.isHeld()).isTrue();
		}
	}

	private LockLease receiveGrant() {
		this.store.replyToAll();
		return this.world.result(this.call);
	}

}

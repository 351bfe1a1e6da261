package io.distributedlock.store;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;

import io.distributedlock.LockToken;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link TokenUseStore}.
 */
@Tag("boot-neutral")
class TokenUseStoreTests {

	private static final Duration TTL = Duration.ofMinutes(1);

	private final MemoryLockStore locks = new MemoryLockStore();

	private final TokenUseStore store = new TokenUseStore(this.locks);

	@Test
	void repliesForUsesAndOtherLeasesKeepTheirOrder() {
		LeaseRequest held = new LeaseRequest("held", "here#1", TTL);
		this.locks.acquire(held, false);
		List<LeaseRequest> batch = List.of(use("first", List.of("former")), new LeaseRequest("lost", "here#2", TTL),
				use("second", List.of()), held);
		assertThat(renew(batch)).containsExactly(RenewReply.RENEWED, RenewReply.LOST, RenewReply.RENEWED,
				RenewReply.RENEWED);
		this.locks.forceRelease("former");
		assertThat(renew(batch)).containsExactly(RenewReply.LOST, RenewReply.LOST, RenewReply.RENEWED,
				RenewReply.RENEWED);
	}

	@Test
	void noDefaultMethodHidesThatOfTheStore() {
		assertThat(TokenUseStore.class.getMethods()).noneMatch(Method::isDefault);
	}

	private LeaseRequest use(String key, List<String> formerKeys) {
		TokenOwner owner = new TokenOwner("old@host/1", LockToken.random().hash(key), 1, null, formerKeys);
		owner.requests(key, TTL).forEach((request) -> this.locks.acquire(request, false));
		String user = "here#" + key;
		this.locks.acquire(new LeaseRequest(owner.useKey(), user, TTL), false);
		return new TokenUse(owner, System.nanoTime() + TTL.toNanos(), System::nanoTime).request(key, user, TTL);
	}

	private List<RenewReply> renew(List<LeaseRequest> requests) {
		return this.store.renew(requests).toCompletableFuture().join();
	}

}

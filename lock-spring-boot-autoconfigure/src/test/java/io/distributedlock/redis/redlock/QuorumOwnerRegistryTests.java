package io.distributedlock.redis.redlock;

import java.time.Duration;

import io.distributedlock.store.LeaseRequest;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.RETURNS_DEEP_STUBS;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;

class QuorumOwnerRegistryTests {

	private final Quorum quorum = mock(RETURNS_DEEP_STUBS);

	private final QuorumOwnerRegistry owners = new QuorumOwnerRegistry(this.quorum, "test@host/1:random");

	private final QuorumOwner owner = mock();

	@Test
	void nodesAreToldOfAnOwnerThatWaits() {
		waits(null);
		then(this.quorum.timer()).should().scheduleWithRetry(any(), anyLong());
	}

	@Test
	void ownerThatHasGotTheLockMeanwhileDoesNotWait() {
		waits(1L);
		then(this.quorum.timer()).should(never()).scheduleWithRetry(any(), anyLong());
	}

	private void waits(@Nullable Long grantedToken) {
		given(this.owner.request()).willReturn(new LeaseRequest("k", "test@host/1:random#1", Duration.ofSeconds(10)));
		given(this.owner.grantedToken()).willReturn(grantedToken);
		this.owners.waits(this.owner);
	}

}

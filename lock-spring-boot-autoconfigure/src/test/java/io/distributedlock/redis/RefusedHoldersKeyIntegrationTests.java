package io.distributedlock.redis;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import io.distributedlock.testsupport.Turns;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * The script of a waiting writer reads the set of the readers without declaring it, which
 * some servers refuse. Here, the writer's user may use only the keys that it declares.
 */
@RedisServerTest
@Tag("boot-neutral")
class RefusedHoldersKeyIntegrationTests {

	private static final LeaseRequest FIRST = new LeaseRequest("k", "readers@host/1:x#1~", Duration.ofMinutes(2));

	private static final LeaseRequest LAST = new LeaseRequest("k", "readers@host/1:x#2~", Duration.ofMinutes(3));

	private static final LeaseRequest WRITER = new LeaseRequest("k", "writers@host/1:x#1", Duration.ofMinutes(1));

	@SharedRedis
	private RedisServerProcess redis;

	@AutoClose("stop")
	private RedisLockStore readers;

	@AutoClose("stop")
	private RedisLockStore writers;

	@Test
	void writerIsToldOfTheReaderWhoseLeaseEndsLastAndGetsItsTurn() {
		DocumentedUser.create(this.redis, "resetkeys", "~lock:{*}", "~lock:{*}:fence", "~lock:{*}:queue");
		this.readers = Turns
			.prolong(new RedisLockStore(TestStores.factory(this.redis), "lock:", Duration.ofMinutes(1)));
		this.writers = DocumentedUser.store(this.redis);
		join(this.readers.start("readers@host/1:x", mock()));
		join(this.writers.start("writers@host/1:x", mock()));
		assertThat(join(this.readers.acquire(FIRST, false))).isInstanceOf(Granted.class);
		assertThat(join(this.readers.acquire(LAST, false))).isInstanceOf(Granted.class);

		Busy busy = Patience.await().until(() -> (Busy) join(this.writers.acquire(WRITER, true)), Busy::queued);
		assertThat(String.valueOf(this.redis.cli("ACL", "LOG"))).contains("lock:{k}:holders");
		assertThat(busy.holder()).isEqualTo(LAST.owner());
		assertThat(busy.remaining()).isGreaterThan(FIRST.ttl());

		join(this.readers.release(FIRST));
		join(this.readers.release(LAST));
		assertThat(this.redis.cli("GET", "lock:{k}")).isEqualTo(WRITER.owner());
		assertThat(join(this.writers.acquire(WRITER, true))).isInstanceOf(Granted.class);
	}

	private static <T> T join(CompletionStage<T> stage) {
		return stage.toCompletableFuture().join();
	}

}

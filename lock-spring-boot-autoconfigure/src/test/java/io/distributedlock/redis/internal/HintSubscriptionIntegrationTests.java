package io.distributedlock.redis.internal;

import java.util.List;
import java.util.concurrent.TimeUnit;

import io.distributedlock.store.StoreListener;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ScarceThreads;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.mockito.AdditionalAnswers;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.timeout;

/**
 * Tests that waiters subscribe after an {@link Error}.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("full")
@Tag("boot-neutral")
class HintSubscriptionIntegrationTests {

	private final RedisServerProcess server = RedisServerProcess.start();

	private final RedisClient client = RedisClient.create();

	private final Runnable connecting = mock();

	private final StoreListener listener = mock(StoreListener.class,
			AdditionalAnswers.delegatesTo(new PatientListener()));

	private final HintSubscription subscription = new HintSubscription("Redis", this::connect, "hints", this.listener);

	@AfterEach
	void close() {
		this.subscription.close();
		this.client.shutdown(0, 5, TimeUnit.SECONDS);
		this.server.close();
	}

	@Test
	@Tag("representative")
	void subscriptionOpensAfterItsThreadCouldNotStart(CapturedOutput output) {
		ScarceThreads.refuseNextOf(this.subscription);
		awaitHint();
		assertThat(output).contains("Could not subscribe to 'hints'", "unable to create native thread");
	}

	@Test
	void subscriptionOpensAfterAnErrorWhileConnecting(CapturedOutput output) {
		willThrow(new InternalError("planned")).willDoNothing().given(this.connecting).run();
		awaitHint();
		assertThat(output).contains("Could not subscribe to 'hints'", "planned");
	}

	@Test
	void subscriptionStaysOpenAfterAnErrorInTheCheckOfLocks() {
		willThrow(new InternalError("planned")).given(this.listener).checkAll();
		this.subscription.open();
		then(this.listener).should(timeout(30_000)).checkAll();
		awaitHint();
	}

	private void awaitHint() {
		Patience.await().until(() -> {
			this.subscription.open();
			return this.subscription.isActive();
		});
		this.server.cli("PUBLISH", "hints", "owner");
		then(this.listener).should(timeout(30_000)).hinted("owner");
	}

	private PubSubNodes connect() {
		this.connecting.run();
		RedisURI uri = RedisURI.create("127.0.0.1", this.server.port());
		return new FixedPubSubNodes(List.of(() -> this.client.connectPubSubAsync(StringCodec.UTF8, uri)), () -> {
		});
	}

}

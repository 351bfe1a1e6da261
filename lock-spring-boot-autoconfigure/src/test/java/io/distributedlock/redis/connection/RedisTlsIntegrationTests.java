package io.distributedlock.redis.connection;

import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.MovableAddress;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import io.distributedlock.testsupport.TlsProxy;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the TLS settings of the application, which locks use, too: they verify the
 * server and have a certificate.
 */
@RedisServerTest
@Timeout(60)
@Tag("full")
@Tag("internals")
class RedisTlsIntegrationTests {

	private static final LockSpec SPEC = LockSpec.of("k").withWaitTime(Duration.ofSeconds(2));

	@SharedRedis
	private RedisServerProcess redis;

	private MovableAddress address;

	private TlsProxy tls;

	private ApplicationContextRunner application;

	@BeforeEach
	void createApplication() {
		this.address = new MovableAddress(this.redis);
		this.tls = new TlsProxy(this.address);
		this.application = new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(SslAutoConfiguration.class, DataRedisAutoConfiguration.class,
					DistributedLockAutoConfiguration.class))
			.withPropertyValues("spring.data.redis.host=" + this.tls.host(),
					"spring.data.redis.port=" + this.tls.port());
	}

	@AfterEach
	void stopProxy() {
		this.tls.close();
	}

	@Test
	@Tag("representative")
	void sslBundleOfTheApplicationIsUsed() {
		assertLocksWithTheBundle("lettuce");
	}

	@Test
	void sslBundleOfAnApplicationWithJedisIsUsed() {
		assertLocksWithTheBundle("jedis");
	}

	private void assertLocksWithTheBundle(String client) {
		this.application
			.withPropertyValues("spring.data.redis.client-type=" + client, "spring.data.redis.ssl.bundle=redis")
			.withPropertyValues(bundle("keystore"))
			.withPropertyValues(bundle("truststore"))
			.run((context) -> {
				LockLease lease = context.getBean(LockOperations.class)
					.acquire(SPEC.withWaitTime(Duration.ofSeconds(30)));
				assertThat(this.redis.cli("EXISTS", "lock:{k}")).isEqualTo(1L);
				lease.close();
			});
	}

	@Test
	void connectionToAnUntrustedServerFails() {
		this.application.withPropertyValues("spring.data.redis.ssl.enabled=true")
			.run((context) -> assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> context.getBean(LockOperations.class).acquire(SPEC))
				.withMessageContaining("unable to find valid certification path"));
	}

	@Test
	void clientWithoutACertificateIsRefused() {
		this.application.withPropertyValues("spring.data.redis.ssl.bundle=redis")
			.withPropertyValues(bundle("truststore"))
			.run((context) -> assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> context.getBean(LockOperations.class).acquire(SPEC)));
	}

	@Test
	void connectionToAHungServerIsGivenUpAlthoughTheProxySendsSessionTickets() {
		try (FaultProxy hung = new FaultProxy(this.redis)) {
			hung.dropRequests();
			this.application.withPropertyValues("spring.data.redis.ssl.bundle=redis")
				.withPropertyValues(bundle("keystore"))
				.withPropertyValues(bundle("truststore"))
				.run((context) -> {
					this.address.moveTo(hung);
					this.redis.cli("CLIENT", "KILL", "TYPE", "normal");
					Awaitility.await().atMost(Duration.ofSeconds(30)).until(() -> hung.acceptedConnections() > 0);
					this.address.moveTo(this.redis);
					// Less than the 20 s after which a ping would end the connection
					context.getBean(LockOperations.class).acquire(SPEC.withWaitTime(Duration.ofSeconds(15))).close();
				});
		}
	}

	private String[] bundle(String store) {
		String prefix = "spring.ssl.bundle.jks.redis." + store;
		return new String[] { prefix + ".type=PKCS12", prefix + ".password=" + TlsProxy.PASSWORD,
				prefix + ".location=" + this.tls.keyStore().toUri() };
	}

}

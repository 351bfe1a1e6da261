package io.distributedlock.redis;

import io.distributedlock.contract.AbstractLockStoreContract;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import io.distributedlock.testsupport.TlsProxy;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.SslOptions;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;

/**
 * The contract of the store holds through TLS, with certificates on both sides. The
 * contract of the operations is left out to save time, as they see only the store.
 */
@RedisServerTest
@Tag("full")
@Tag("boot-neutral")
@Tag("nightly")
class TlsContractIntegrationTests extends AbstractLockStoreContract {

	@AutoClose
	private final TestStores stores = new TestStores();

	@SharedRedis
	private RedisServerProcess redis;

	@AutoClose
	private TlsProxy tls;

	@BeforeAll
	void startProxy() {
		this.tls = new TlsProxy(this.redis);
	}

	@Override
	protected LockStore createStore() {
		SslOptions certificates = SslOptions.builder()
			.keyStoreType("PKCS12")
			.keystore(this.tls.keyStore().toFile(), TlsProxy.PASSWORD.toCharArray())
			.truststore(this.tls.keyStore().toFile(), TlsProxy.PASSWORD)
			.build();
		return this.stores.store(TestStores.standalone(this.tls),
				(client) -> client.clientOptions(ClientOptions.builder().sslOptions(certificates).build()).useSsl());
	}

}

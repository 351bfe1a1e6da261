package io.distributedlock.redis.internal;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.bootstrap.Bootstrap;
import io.netty.resolver.DefaultAddressResolverGroup;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

@Tag("full")
@Tag("internals")
class BackgroundResolversIntegrationTests {

	@Test
	void connectionsForLocksUseThemInsteadOfTheBlockingResolver() {
		List<Bootstrap> bootstraps = new CopyOnWriteArrayList<>();
		ClientResources application = ClientResources.builder()
			.addressResolverGroup(DefaultAddressResolverGroup.INSTANCE)
			.nettyCustomizer(new NettyCustomizer() {
				@Override
				public void afterBootstrapInitialized(Bootstrap bootstrap) {
					bootstraps.add(bootstrap);
				}
			})
			.build();
		ClientResources locks = LockClientResources.create(Optional.of(application), TimeLimits.DEFAULT, false);
		RedisClient client = RedisClient.create(locks);
		try (RedisServerProcess redis = RedisServerProcess.start()) {
			assertThat(client.connect(RedisURI.create("localhost", redis.port())).sync().ping()).isEqualTo("PONG");
			assertThat(bootstraps).singleElement()
				.satisfies(
						(bootstrap) -> assertThat(bootstrap.config().resolver()).isSameAs(BackgroundResolvers.SHARED));
		}
		finally {
			client.shutdown(0, 5, TimeUnit.SECONDS);
			List.of(locks, application).forEach((resources) -> resources.shutdown(0, 0, TimeUnit.SECONDS));
		}
	}

}

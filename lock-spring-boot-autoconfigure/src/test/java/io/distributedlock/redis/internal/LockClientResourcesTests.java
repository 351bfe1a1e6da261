package io.distributedlock.redis.internal;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

import javax.net.ssl.SSLContext;

import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.DefaultEventLoop;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.resolver.NoopAddressResolverGroup;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

@Tag("full")
@Tag("internals")
class LockClientResourcesTests {

	// The library remembers the loop of a channel. That of an EmbeddedChannel claims
	// every thread, so later tests could no longer block on any thread of Netty
	private final EventLoop loop = new DefaultEventLoop();

	private final Channel channel = new LocalChannel();

	@BeforeEach
	void register() throws InterruptedException {
		this.loop.register(this.channel).sync();
	}

	@AfterEach
	void close() throws InterruptedException {
		this.channel.close().await();
		this.loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
	}

	@Test
	void silentChannelsAreClosedAndTheCustomizerOfTheApplicationIsKept() {
		NettyCustomizer customizer = mock(NettyCustomizer.class);
		ClientResources application = ClientResources.builder().nettyCustomizer(customizer).build();
		try {
			LockClientResources.create(Optional.of(application), TimeLimits.DEFAULT, false)
				.nettyCustomizer()
				.afterChannelInitialized(this.channel);
			assertThat(this.channel.pipeline().first()).isInstanceOf(SilenceHandler.class);
			verify(customizer).afterChannelInitialized(this.channel);
		}
		finally {
			application.shutdown(0, 0, TimeUnit.SECONDS);
		}
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void onlyTheBlockingResolverOfNettyIsReplaced(boolean shared) {
		ClientResources application = ClientResources.create();
		ClientResources locks = LockClientResources.create(shared ? Optional.of(application) : Optional.empty(),
				TimeLimits.DEFAULT, false);
		ClientResources polling = LockClientResources.forPolling(locks);
		try {
			assertThat(List.of(locks, polling)).allSatisfy((resources) -> {
				assertThat(resolver(resources, DefaultAddressResolverGroup.INSTANCE))
					.isInstanceOf(BackgroundResolvers.class);
				assertThat(resolver(resources, NoopAddressResolverGroup.INSTANCE))
					.isSameAs(NoopAddressResolverGroup.INSTANCE);
			});
		}
		finally {
			List.of(polling, locks, application).forEach((resources) -> resources.shutdown(0, 0, TimeUnit.SECONDS));
		}
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void threadOfAClusterKeepsItsClassLoaderOnlyIfThatSeesTheLibrary(boolean sees) {
		ClassLoader application = Thread.currentThread().getContextClassLoader();
		ClassLoader inherited = new ClassLoader(sees ? application : ClassLoader.getPlatformClassLoader()) {
		};
		ClientResources locks = LockClientResources.create(Optional.empty(), TimeLimits.DEFAULT, true);
		try {
			assertThat(this.loop.submit(() -> {
				Thread.currentThread().setContextClassLoader(inherited);
				locks.nettyCustomizer().afterChannelInitialized(this.channel);
				return Thread.currentThread().getContextClassLoader();
			})).succeedsWithin(30, TimeUnit.SECONDS).isSameAs(sees ? inherited : application);
		}
		finally {
			locks.shutdown(0, 0, TimeUnit.SECONDS);
		}
	}

	private static Object resolver(ClientResources resources, AddressResolverGroup<?> configured) {
		Bootstrap bootstrap = new Bootstrap().resolver(configured);
		resources.nettyCustomizer().afterBootstrapInitialized(bootstrap);
		return bootstrap.config().resolver();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void recordsOfTlsAreNoReplies(boolean addedByApplication) throws Exception {
		SslHandler tls = new SslHandler(SSLContext.getDefault().createSSLEngine());
		NettyCustomizer customizer = new NettyCustomizer() {
			@Override
			public void afterChannelInitialized(Channel channel) {
				if (addedByApplication) {
					channel.pipeline().addFirst(tls);
				}
			}
		};
		ClientResources application = ClientResources.builder().nettyCustomizer(customizer).build();
		try {
			if (!addedByApplication) {
				this.channel.pipeline().addFirst(tls);
			}
			LockClientResources.create(Optional.of(application), TimeLimits.DEFAULT, false)
				.nettyCustomizer()
				.afterChannelInitialized(this.channel);
			assertThat(this.channel.pipeline().first()).isSameAs(tls);
			assertThat(this.channel.pipeline().last()).isInstanceOf(SilenceHandler.class);
		}
		finally {
			application.shutdown(0, 0, TimeUnit.SECONDS);
		}
	}

}

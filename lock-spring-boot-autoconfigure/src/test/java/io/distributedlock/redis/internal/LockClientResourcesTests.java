package io.distributedlock.redis.internal;

import java.util.Optional;
import java.util.concurrent.TimeUnit;

import javax.net.ssl.SSLContext;

import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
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

	@Test
	void silentChannelsAreClosedAndTheCustomizerOfTheApplicationIsKept() {
		NettyCustomizer customizer = mock(NettyCustomizer.class);
		ClientResources application = ClientResources.builder().nettyCustomizer(customizer).build();
		try {
			EmbeddedChannel channel = new EmbeddedChannel();
			LockClientResources.create(Optional.of(application)).nettyCustomizer().afterChannelInitialized(channel);
			assertThat(channel.pipeline().first()).isInstanceOf(SilenceHandler.class);
			verify(customizer).afterChannelInitialized(channel);
		}
		finally {
			application.shutdown(0, 0, TimeUnit.SECONDS);
		}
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
			EmbeddedChannel channel = addedByApplication ? new EmbeddedChannel() : new EmbeddedChannel(tls);
			LockClientResources.create(Optional.of(application)).nettyCustomizer().afterChannelInitialized(channel);
			assertThat(channel.pipeline().first()).isSameAs(tls);
			assertThat(channel.pipeline().last()).isInstanceOf(SilenceHandler.class);
			channel.pipeline().firstContext().close();
		}
		finally {
			application.shutdown(0, 0, TimeUnit.SECONDS);
		}
	}

}

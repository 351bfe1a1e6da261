package io.distributedlock.redis.internal;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.netty.channel.DefaultEventLoop;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

@Timeout(60)
@Tag("internals")
class BackgroundResolversTests {

	private static final InetSocketAddress FOUND = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);

	private final EventLoop loop = new DefaultEventLoop();

	private final List<String> asked = new CopyOnWriteArrayList<>();

	private final CompletableFuture<Boolean> nameServer = new CompletableFuture<>();

	private final BackgroundResolvers resolvers = new BackgroundResolvers((host) -> {
		this.asked.add(host);
		if (host.startsWith("slow") && !this.nameServer.join()) {
			throw new UnknownHostException(host);
		}
		return new InetAddress[] { FOUND.getAddress() };
	});

	@AfterEach
	void stop() {
		this.nameServer.complete(true);
		this.loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
	}

	@Test
	void slowNameDelaysNeitherTheEventLoopNorOtherNames() throws Exception {
		Future<InetSocketAddress> slow = resolve("slow");
		assertThat(resolve("quick").get()).isEqualTo(FOUND);
		assertThat(slow).isNotDone();
		this.nameServer.complete(true);
		assertThat(slow.get()).isEqualTo(FOUND);
	}

	@Test
	void attemptsShareALookupButDoNotKeepItsFailure() throws Exception {
		List<Future<InetSocketAddress>> attempts = List.of(resolve("slow"), resolve("slow"));
		this.nameServer.complete(false);
		assertThat(attempts)
			.allSatisfy((attempt) -> assertThat(attempt.await().cause()).isInstanceOf(UnknownHostException.class));
		assertThat(this.asked).hasSize(1);
		resolve("slow").await();
		assertThat(this.asked).hasSize(2);
	}

	@Test
	void furtherNamesWaitForAThreadButIpAddressesDoNot() throws Exception {
		List<Future<InetSocketAddress>> attempts = IntStream.range(0, 2 * BackgroundResolvers.MAX_THREADS)
			.mapToObj((i) -> resolve("slow" + i))
			.toList();
		await().until(() -> this.asked.size() >= BackgroundResolvers.MAX_THREADS);
		assertThat(resolve("127.0.0.1").get()).isEqualTo(new InetSocketAddress("127.0.0.1", 1));
		assertThat(this.asked).hasSize(BackgroundResolvers.MAX_THREADS);
		this.nameServer.complete(true);
		assertThat(attempts).allSatisfy((attempt) -> assertThat(attempt.get()).isEqualTo(FOUND));
	}

	@Test
	void attemptFailsWhenItsEventLoopEnds() throws Exception {
		CompletableFuture<Throwable> failure = new CompletableFuture<>();
		resolve("slow").addListener((attempt) -> failure.complete(attempt.cause()));
		this.loop.shutdownGracefully(0, 0, TimeUnit.SECONDS).await();
		assertThat(failure).isCompletedWithValueMatching(UnknownHostException.class::isInstance);
	}

	private Future<InetSocketAddress> resolve(String host) {
		return this.loop
			.submit(() -> this.resolvers.getResolver(this.loop)
				.resolve(InetSocketAddress.createUnresolved(host, FOUND.getPort())))
			.syncUninterruptibly()
			.getNow();
	}

}

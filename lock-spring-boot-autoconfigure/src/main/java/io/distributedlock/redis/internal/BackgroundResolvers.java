package io.distributedlock.redis.internal;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

import io.distributedlock.internal.DaemonThreads;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.InetNameResolver;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;

/**
 * Lets the JDK look up host names on other threads than those of Netty. Netty's default
 * resolver, which Lettuce 6 uses unless Netty's DNS client is present, blocks the I/O
 * thread. The slow name of one dead server would then stall all connections of that
 * thread, including those of the application.
 * <p>
 * Attempts to connect to the same host share a lookup, so a slow name takes one thread.
 * Results are not kept, as the JDK has its own cache.
 */
@SuppressWarnings("FutureReturnValueIgnored") // each outcome goes to a promise
final class BackgroundResolvers extends AddressResolverGroup<InetSocketAddress> {

	static final BackgroundResolvers SHARED = new BackgroundResolvers(InetAddress::getAllByName);

	static final int MAX_THREADS = 32;

	private static final int MAX_WAITING_NAMES = 1024;

	/**
	 * How long an attempt to connect waits for a lookup. The lookup goes on, and the next
	 * attempt joins it.
	 */
	private static final Duration PATIENCE = Duration.ofSeconds(30);

	private final NameService names;

	private final Map<String, CompletableFuture<List<InetAddress>>> lookups = new ConcurrentHashMap<>();

	private final ThreadPoolExecutor threads = new ThreadPoolExecutor(MAX_THREADS, MAX_THREADS, 1, TimeUnit.SECONDS,
			new LinkedBlockingQueue<>(MAX_WAITING_NAMES), DaemonThreads.ofLibrary("distributed-lock-resolve"));

	BackgroundResolvers(NameService names) {
		this.names = names;
		this.threads.allowCoreThreadTimeOut(true);
	}

	@Override
	protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
		return new Resolver(executor).asAddressResolver();
	}

	private CompletableFuture<List<InetAddress>> lookUp(String host) {
		CompletableFuture<List<InetAddress>> lookup = new CompletableFuture<>();
		CompletableFuture<List<InetAddress>> running = this.lookups.putIfAbsent(host, lookup);
		if (running != null) {
			return running;
		}
		try {
			this.threads.execute(() -> run(host, lookup));
		}
		catch (RuntimeException | Error ex) {
			this.lookups.remove(host, lookup);
			lookup.completeExceptionally(ex);
		}
		return lookup;
	}

	private void run(String host, CompletableFuture<List<InetAddress>> lookup) {
		try {
			List<InetAddress> addresses = List.of(this.names.addressesOf(host));
			this.lookups.remove(host, lookup);
			lookup.complete(addresses);
		}
		catch (UnknownHostException | RuntimeException | Error ex) {
			this.lookups.remove(host, lookup);
			lookup.completeExceptionally(ex);
		}
	}

	/**
	 * Looks up a host name, and may block.
	 */
	interface NameService {

		InetAddress[] addressesOf(String host) throws UnknownHostException;

	}

	/**
	 * The resolver of one I/O thread.
	 */
	private final class Resolver extends InetNameResolver {

		Resolver(EventExecutor executor) {
			super(executor);
		}

		@Override
		protected void doResolve(String host, Promise<InetAddress> result) throws UnknownHostException {
			resolve(host, result, (addresses) -> addresses.get(0));
		}

		@Override
		protected void doResolveAll(String host, Promise<List<InetAddress>> result) throws UnknownHostException {
			resolve(host, result, Function.identity());
		}

		private <T> void resolve(String host, Promise<T> result, Function<List<InetAddress>, T> choice)
				throws UnknownHostException {
			if (NetUtil.isValidIpV4Address(host) || NetUtil.isValidIpV6Address(host)) {
				// The JDK only parses an IP address, so it need not queue behind names
				result.setSuccess(choice.apply(List.of(InetAddress.getAllByName(host))));
				return;
			}
			// Netty cancels this task when its thread ends. That fails the attempt, too,
			// while its listeners can still run.
			Future<?> limit = executor().schedule(() -> {
			}, PATIENCE.toNanos(), TimeUnit.NANOSECONDS);
			limit.addListener((ended) -> result
				.tryFailure(new UnknownHostException(host + ": the name service has not replied in time")));
			result.addListener((ended) -> limit.cancel(false));
			lookUp(host).whenComplete((addresses, failure) -> {
				if (failure != null) {
					result.tryFailure(failure);
				}
				else {
					result.trySuccess(choice.apply(addresses));
				}
			});
		}

	}

}

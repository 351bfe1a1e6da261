package io.distributedlock.redis.internal;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.Futures;
import io.distributedlock.store.LockPage;
import io.distributedlock.store.LockState;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import org.jspecify.annotations.Nullable;

/**
 * Finds held locks with {@code SCAN}, page by page, on one node after the other in the
 * order of their ids. Nodes that come or go meanwhile do not affect the others.
 * <p>
 * A cursor is {@code <node id>:<cursor of that node>}.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class KeyScan {

	/**
	 * The smallest number of keys that a node checks in one step.
	 */
	private static final int MIN_STEP = 100;

	/**
	 * The largest number of steps for a page, even if it finds few locks among other
	 * keys.
	 */
	private static final int MAX_STEPS = 20;

	private static final Pattern CURSOR = Pattern.compile("([0-9a-f]*):(\\d{1,20})");

	private final Nodes nodes;

	private final RedisKeys keys;

	private final int size;

	private final Predicate<String> wanted;

	private final Function<Found, CompletionStage<LockState>> inspector;

	private final Map<ByteBuffer, Found> found = new LinkedHashMap<>();

	private int steps;

	/**
	 * Create a scan for one page.
	 * @param nodes where to look
	 * @param keys the names of the keys
	 * @param size about how many keys to find
	 * @param wanted selects locks by their keys, before they are inspected
	 * @param inspector returns the state of a lock. Locks without a holder are left out
	 */
	public KeyScan(Nodes nodes, RedisKeys keys, int size, Predicate<String> wanted,
			Function<Found, CompletionStage<LockState>> inspector) {
		this.nodes = nodes;
		this.keys = keys;
		this.size = size;
		this.wanted = wanted;
		this.inspector = inspector;
	}

	/**
	 * Find the held locks of the page. Call this method once.
	 * @param cursor the start of the page, or null for the first page
	 * @return the page
	 * @throws IllegalArgumentException if the cursor is invalid
	 */
	public CompletionStage<LockPage> from(@Nullable String cursor) {
		if (cursor == null) {
			return step("", ScanCursor.INITIAL);
		}
		Matcher matcher = CURSOR.matcher(cursor);
		if (!matcher.matches() || new BigInteger(matcher.group(2)).bitLength() > Long.SIZE) {
			throw new IllegalArgumentException("'cursor' must be the one from the previous page");
		}
		return step(matcher.group(1), ScanCursor.of(matcher.group(2)));
	}

	/**
	 * Take the next step.
	 * @param from the id of a node, or of one that sorts before it
	 * @param cursor the cursor of the node with that id
	 */
	private CompletionStage<LockPage> step(String from, ScanCursor cursor) {
		String node = this.nodes.firstFrom(from);
		if (node == null || this.found.size() >= this.size || this.steps >= MAX_STEPS) {
			return page((node != null) ? from + ":" + cursor.getCursor() : null);
		}
		this.steps++;
		ScanArgs arguments = ScanArgs.Builder.matches(this.keys.pattern()).limit(Math.max(this.size, MIN_STEP));
		return this.nodes.scan(node, node.equals(from) ? cursor : ScanCursor.INITIAL, arguments)
			.exceptionallyCompose((failure) -> CompletableFuture.failedStage(RedisErrors.translate(failure)))
			.thenCompose((step) -> {
				step.getKeys().forEach((lock) -> add(lock, node));
				// When a node is finished, go on with the next one. All ids have the same
				// length, so this id with an added "0" sorts between the two.
				return step.isFinished() ? step(node + "0", ScanCursor.INITIAL)
						: step(node, ScanCursor.of(step.getCursor()));
			});
	}

	private void add(byte[] lock, String node) {
		String key = this.keys.key(lock);
		if (key != null && this.wanted.test(key)) {
			this.found.putIfAbsent(ByteBuffer.wrap(lock), new Found(key, lock, node));
		}
	}

	private CompletionStage<LockPage> page(@Nullable String next) {
		return Futures.collect(this.found.values().stream().map(this.inspector))
			.thenApply(
					(states) -> new LockPage(states.stream().filter((state) -> state.holder() != null).toList(), next));
	}

	/**
	 * The servers that have locks.
	 */
	public interface Nodes {

		/**
		 * Return the id of the first node that does not sort before the given one.
		 * @param id the id: hexadecimal, and as long as that of every other node
		 * @return the id of the node, or null if there is none
		 */
		@Nullable String firstFrom(String id);

		/**
		 * Take one step.
		 * @param id the id of the node
		 * @param cursor where to continue
		 * @param arguments what to look for
		 * @return what was found, and where to continue
		 */
		CompletionStage<KeyScanCursor<byte[]>> scan(String id, ScanCursor cursor, ScanArgs arguments);

	}

	/**
	 * Lock that was found.
	 *
	 * @param key its key, as {@link RedisKeys#key} returns it
	 * @param lock its Redis key
	 * @param node the id of the first node on which this page has found it
	 */
	@SuppressWarnings("ArrayRecordComponent") // never compared
	public record Found(String key, byte[] lock, String node) {

	}

}

package io.distributedlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

/**
 * The whole keys of one lock, if earlier versions spell its key differently. A call holds
 * all of them, so that it excludes instances of those versions.
 * <p>
 * Usually the store takes the former keys with the current one, and the engine sees one
 * lock. Only in two cases is a former key {@link #separate a lock of its own}:
 * <ul>
 * <li>The caller already holds some of the keys, but not all.
 * <li>Earlier versions take another lock of the call between two of the keys.
 * </ul>
 *
 * @param current the key that users see
 * @param formerKeys the keys that the store takes with that of the specification, sorted
 * @param position the text by which the lock is sorted among those of a call
 * @param storedKeys the keys under which earlier versions store the marks, lock tokens
 * and fences of the lock. Only a value class of Kotlin makes them differ from its key
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record KeySpellings(String current, List<String> formerKeys, String position, List<String> storedKeys) {

	/**
	 * The order in which locks are acquired: that of their keys, as in earlier versions,
	 * except that a current key never follows its former key. Otherwise, a caller that
	 * holds only the current key could not enter again with both.
	 */
	public static final Comparator<LockSpec> ORDER = Comparator.comparing(KeySpellings::positionOf)
		.thenComparing(LockSpec::key, Comparator.reverseOrder());

	/**
	 * Puts first which of two specifications with one key is used: the one with fewer
	 * permits, and then the one that the call names itself. So such a key is never hidden
	 * as the former key of another.
	 */
	private static final Comparator<LockSpec> PREFERENCE = Comparator.comparingInt(LockSpec::permits)
		.thenComparing(LockSpec::isAuxiliary);

	/**
	 * Let a lock hold further former keys.
	 * @param spec the lock
	 * @param formerKeys whole keys, which may include those that it has
	 * @return the lock with all former keys
	 */
	public static LockSpec add(LockSpec spec, List<String> formerKeys) {
		if (formerKeys.isEmpty()) {
			return spec;
		}
		List<String> all = (formerKeys.size() == 1 && spec.formerKeys().isEmpty()) ? formerKeys
				: Stream.concat(spec.formerKeys().stream(), formerKeys.stream()).distinct().sorted().toList();
		String position = (all.get(0).compareTo(spec.key()) < 0) ? all.get(0) : spec.key();
		return spec.withSpellings(spec.key(), new KeySpellings(spec.key(), all, position, storedKeys(spec)));
	}

	/**
	 * Give a lock another key. Its present key becomes a former one, which is held even
	 * without {@code hold-former-keys}. Applications that have switched off the former
	 * keys of the first release may still run versions that use this one.
	 * @param spec the lock, as earlier versions spell it
	 * @param key the whole key that users see
	 * @return the lock with both keys
	 */
	public static LockSpec respell(LockSpec spec, String key) {
		return key.equals(spec.key()) ? spec
				: add(spec.withSpellings(key, new KeySpellings(key, spec.formerKeys(), key, List.of(spec.key()))),
						List.of(spec.key()));
	}

	/**
	 * Return the keys under which earlier versions store what belongs to a lock.
	 * @param spec the lock
	 * @return one key, or several if values of a call have been merged
	 */
	public static List<String> storedKeys(LockSpec spec) {
		KeySpellings spellings = spec.spellings();
		return (spellings != null) ? spellings.storedKeys : List.of(spec.key());
	}

	/**
	 * Return a lock as earlier versions take it.
	 * @param spec the lock
	 * @return the lock of its first {@link #storedKeys(LockSpec) stored key} alone, or
	 * the same lock if that is its key
	 */
	public static LockSpec asStored(LockSpec spec) {
		KeySpellings spellings = spec.spellings();
		return (spellings == null || spellings.storedKeys.get(0).equals(spec.key())) ? spec
				: spec.withSpellings(spellings.storedKeys.get(0), null);
	}

	/**
	 * Combine two specifications of one key.
	 * @param first one specification
	 * @param other another
	 * @return the one with fewer permits, or else the first, with the former keys and the
	 * fence of both
	 */
	public static LockSpec merge(LockSpec first, LockSpec other) {
		LockSpec merged = (PREFERENCE.compare(other, first) < 0) ? add(other, first.formerKeys())
				: add(first, other.formerKeys());
		if (!storedKeys(first).equals(storedKeys(other))) {
			merged = merged.withSpellings(merged.key(),
					new KeySpellings(currentKey(merged), merged.formerKeys(), positionOf(merged),
							Stream.of(first, other).flatMap((each) -> storedKeys(each).stream()).distinct().toList()));
		}
		return (first.isFenced() != other.isFenced()) ? merged.withFenced(true) : merged;
	}

	/**
	 * Return the key that users see for a lock.
	 * @param spec the lock, which may be a {@link #separate separate} former key
	 * @return the current key
	 */
	public static String currentKey(LockSpec spec) {
		KeySpellings spellings = spec.spellings();
		return (spellings != null) ? spellings.current : spec.key();
	}

	/**
	 * Sort the locks of a call, one for each key. Former keys become separate locks if
	 * this call could otherwise deadlock with an earlier version, or with itself.
	 * @param specs the locks
	 * @return the locks in the order in which to acquire them
	 */
	public static List<LockSpec> inOrder(Collection<LockSpec> specs) {
		List<LockSpec> sorted = sorted(specs.stream());
		return agreeWithFormerOrder(sorted) ? sorted
				: sorted(sorted.stream().flatMap((spec) -> separate(spec, List.of()).stream()));
	}

	private static List<LockSpec> sorted(Stream<LockSpec> specs) {
		Map<String, LockSpec> byKey = new TreeMap<>();
		specs.forEach((spec) -> byKey.merge(spec.key(), spec, KeySpellings::merge));
		return byKey.values().stream().sorted(ORDER).toList();
	}

	/**
	 * Return whether a version that knows only the former keys takes the locks in the
	 * same order, and no former key is the key of another lock.
	 */
	private static boolean agreeWithFormerOrder(List<LockSpec> sorted) {
		if (sorted.stream().allMatch((spec) -> spec.formerKeys().isEmpty())) {
			return true;
		}
		Set<String> keys = new HashSet<>();
		sorted.forEach((spec) -> keys.add(spec.key()));
		String previous = "";
		for (LockSpec spec : sorted) {
			for (String key : spec.formerKeys().isEmpty() ? List.of(spec.key()) : spec.formerKeys()) {
				if (key.compareTo(previous) <= 0 || (!key.equals(spec.key()) && keys.contains(key))) {
					return false;
				}
				previous = key;
			}
		}
		return true;
	}

	/**
	 * Make locks of their own of the former keys of a lock.
	 * @param spec the lock
	 * @param together the former keys that the current key is to have instead
	 * @return the lock of the current key, followed by those of the other former keys
	 */
	public static List<LockSpec> separate(LockSpec spec, List<String> together) {
		if (spec.formerKeys().equals(together)) {
			return List.of(spec);
		}
		// The parts are fair, so that each grant comes from the store. A lease that is
		// passed on in this JVM would have a fencing token from before the other part's
		// grant
		LockSpec fair = spec.withFair(true);
		List<LockSpec> parts = new ArrayList<>();
		parts.add(fair.withSpellings(spec.key(),
				new KeySpellings(spec.key(), together, positionOf(spec), storedKeys(spec))));
		for (String key : spec.formerKeys()) {
			if (!together.contains(key)) {
				parts.add(fair.withSpellings(key, new KeySpellings(spec.key(), List.of(), key, List.of(key))));
			}
		}
		return parts;
	}

	/**
	 * Acquire the keys of a lock as separate locks, on a thread that holds some of them.
	 * @param spec the lock, with its wait time
	 * @param acquire acquires or enters one lock, and returns null if it is busy
	 * @return one lease for all keys, or null if one is busy
	 */
	public static @Nullable LockLease acquireSeparately(LockSpec spec,
			Function<LockSpec, @Nullable LockLease> acquire) {
		long start = System.nanoTime();
		List<LockSpec> parts = separate(spec, List.of());
		List<LockLease> leases = new ArrayList<>();
		try {
			for (LockSpec part : parts) {
				LockLease lease = acquire.apply(part.afterWaiting(Duration.ofNanos(System.nanoTime() - start)));
				if (lease == null) {
					return null;
				}
				leases.add(lease);
			}
			return leases.stream().reduce(LeaseWithFormerKey::new).orElseThrow();
		}
		finally {
			if (leases.size() < parts.size()) {
				LockLeases.discardAll(leases);
			}
		}
	}

	/**
	 * Join the leases of separate former keys with those of their current keys.
	 * @param specs the locks of a call
	 * @param leases their leases, in the same order
	 * @return one lease for each current key
	 */
	public static List<LockLease> join(List<LockSpec> specs, List<LockLease> leases) {
		if (leases.size() < 2 || specs.stream().noneMatch(LockSpec::isAuxiliary)) {
			return leases;
		}
		Map<String, LockLease> byKey = new LinkedHashMap<>();
		for (int i = 0; i < specs.size(); i++) {
			if (!specs.get(i).isAuxiliary()) {
				byKey.put(specs.get(i).key(), leases.get(i));
			}
		}
		for (int i = 0; i < specs.size(); i++) {
			if (specs.get(i).isAuxiliary()) {
				byKey.merge(currentKey(specs.get(i)), leases.get(i), LeaseWithFormerKey::new);
			}
		}
		return List.copyOf(byKey.values());
	}

	/**
	 * Return the lease of the current key alone.
	 * @param lease a lease that may have been {@link #join joined} with others
	 * @return its part for the current key, or the lease itself
	 */
	public static LockLease ofCurrentKey(LockLease lease) {
		return (lease instanceof LeaseWithFormerKey joined) ? ofCurrentKey(joined.current()) : lease;
	}

	/**
	 * Return the leases that the store has granted for a lock.
	 * @param lease a lease that may have been {@link #join joined} from others
	 * @return its parts, or the lease itself
	 */
	public static Stream<LockLease> partsOf(LockLease lease) {
		return (lease instanceof LeaseWithFormerKey joined)
				? Stream.of(joined.current(), joined.former()).flatMap(KeySpellings::partsOf) : Stream.of(lease);
	}

	private static String positionOf(LockSpec spec) {
		KeySpellings spellings = spec.spellings();
		return (spellings != null) ? spellings.position : spec.key();
	}

}

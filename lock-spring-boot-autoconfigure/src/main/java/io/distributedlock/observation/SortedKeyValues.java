package io.distributedlock.observation;

import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;

import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;
import org.jspecify.annotations.Nullable;

/**
 * The key values of a context, kept in the form in which conventions give them and
 * handlers read them. Micrometer's own context copies them into a map, and sorts them
 * again for each reader. Like that map, this class is safe for several threads.
 */
final class SortedKeyValues {

	private final AtomicReference<KeyValues> keyValues = new AtomicReference<>(KeyValues.empty());

	KeyValues all() {
		return Objects.requireNonNull(this.keyValues.get());
	}

	@Nullable KeyValue find(String key) {
		for (KeyValue keyValue : all()) {
			if (keyValue.getKey().equals(key)) {
				return keyValue;
			}
		}
		return null;
	}

	/**
	 * Add key values, and replace those with the same keys.
	 */
	void add(KeyValues added) {
		this.keyValues.accumulateAndGet(added, KeyValues::and);
	}

	void remove(String key) {
		this.keyValues.updateAndGet(
				(before) -> KeyValues.of(before.stream().filter((each) -> !each.getKey().equals(key)).toList()));
	}

}

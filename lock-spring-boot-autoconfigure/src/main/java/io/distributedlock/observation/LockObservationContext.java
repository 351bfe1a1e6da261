package io.distributedlock.observation;

import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;
import io.micrometer.observation.Observation;
import org.jspecify.annotations.Nullable;

/**
 * Base class for the contexts of lock observations.
 *
 * @param <O> the type of the outcome
 * @since 0.1.0
 */
public abstract class LockObservationContext<O extends Enum<O>> extends Observation.Context {

	private final String lockName;

	private final String key;

	private final String mode;

	private final SortedKeyValues lowCardinality = new SortedKeyValues();

	private final SortedKeyValues highCardinality = new SortedKeyValues();

	private O outcome;

	/**
	 * Create a context.
	 * @param lockName the name of the lock
	 * @param key the key of the lock
	 * @param mode the kind of the store
	 * @param unknown the outcome until there is one
	 */
	protected LockObservationContext(String lockName, String key, String mode, O unknown) {
		this.lockName = lockName;
		this.key = key;
		this.mode = mode;
		this.outcome = unknown;
	}

	/**
	 * Return the name of the lock.
	 * @return the name
	 */
	public String getLockName() {
		return this.lockName;
	}

	/**
	 * Return the key of the lock.
	 * @return the key
	 */
	public String getKey() {
		return this.key;
	}

	/**
	 * Return the kind of the store.
	 * @return the mode
	 */
	public String getMode() {
		return this.mode;
	}

	/**
	 * Return how the attempt or the hold has ended.
	 * @return the outcome
	 */
	public O getOutcome() {
		return this.outcome;
	}

	/**
	 * Set how the attempt or the hold has ended.
	 * @param outcome the outcome
	 */
	public void setOutcome(O outcome) {
		this.outcome = outcome;
	}

	// The following overrides keep the key values in SortedKeyValues. The other methods
	// for key values call them.

	@Override
	public Observation.Context addLowCardinalityKeyValue(KeyValue keyValue) {
		return addLowCardinalityKeyValues(KeyValues.of(keyValue));
	}

	@Override
	public Observation.Context addLowCardinalityKeyValues(KeyValues keyValues) {
		this.lowCardinality.add(keyValues);
		return this;
	}

	@Override
	public Observation.Context removeLowCardinalityKeyValue(String keyName) {
		this.lowCardinality.remove(keyName);
		return this;
	}

	@Override
	public KeyValues getLowCardinalityKeyValues() {
		return this.lowCardinality.all();
	}

	@Override
	public @Nullable KeyValue getLowCardinalityKeyValue(String key) {
		return this.lowCardinality.find(key);
	}

	@Override
	public Observation.Context addHighCardinalityKeyValue(KeyValue keyValue) {
		return addHighCardinalityKeyValues(KeyValues.of(keyValue));
	}

	@Override
	public Observation.Context addHighCardinalityKeyValues(KeyValues keyValues) {
		this.highCardinality.add(keyValues);
		return this;
	}

	@Override
	public Observation.Context removeHighCardinalityKeyValue(String keyName) {
		this.highCardinality.remove(keyName);
		return this;
	}

	@Override
	public KeyValues getHighCardinalityKeyValues() {
		return this.highCardinality.all();
	}

	@Override
	public @Nullable KeyValue getHighCardinalityKeyValue(String key) {
		return this.highCardinality.find(key);
	}

}

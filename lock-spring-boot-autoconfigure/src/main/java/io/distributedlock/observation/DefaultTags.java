package io.distributedlock.observation;

import java.util.EnumSet;
import java.util.List;
import java.util.Locale;

import io.distributedlock.observation.LockObservationDocumentation.LowCardinalityKeyNames;
import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;

/**
 * The low cardinality key values of both default conventions. Micrometer asks for them
 * four times in each locked call, so those of the outcomes are made in advance.
 *
 * @param <O> the type of the outcome
 */
final class DefaultTags<O extends Enum<O>> {

	private final List<KeyValue> outcomes;

	DefaultTags(Class<O> outcomeType) {
		this.outcomes = EnumSet.allOf(outcomeType)
			.stream()
			.map((outcome) -> KeyValue.of(LowCardinalityKeyNames.OUTCOME, outcome.name().toLowerCase(Locale.ROOT)))
			.toList();
	}

	@SuppressWarnings("EnumOrdinal") // the list is in the same order
	KeyValues of(LockObservationContext<O> context) {
		// List the key values in the order of their keys, which saves Micrometer the
		// sorting
		return KeyValues.of(KeyValue.of(LowCardinalityKeyNames.MODE, context.getMode()),
				KeyValue.of(LowCardinalityKeyNames.NAME, context.getLockName()),
				this.outcomes.get(context.getOutcome().ordinal()));
	}

}

package io.distributedlock.observation;

import io.distributedlock.observation.LockObservationDocumentation.HighCardinalityKeyNames;
import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;

/**
 * The observation {@code distributed.lock.hold}.
 *
 * @since 0.1.0
 */
public class DefaultLockHoldObservationConvention implements LockHoldObservationConvention {

	private static final DefaultTags<LockHoldObservationContext.Outcome> TAGS = new DefaultTags<>(
			LockHoldObservationContext.Outcome.class);

	@Override
	public String getName() {
		return "distributed.lock.hold";
	}

	@Override
	public String getContextualName(LockHoldObservationContext context) {
		return "hold " + context.getLockName();
	}

	@Override
	public KeyValues getLowCardinalityKeyValues(LockHoldObservationContext context) {
		return TAGS.of(context);
	}

	@Override
	public KeyValues getHighCardinalityKeyValues(LockHoldObservationContext context) {
		return KeyValues.of(
				KeyValue.of(HighCardinalityKeyNames.FENCING_TOKEN, Long.toString(context.getFencingToken())),
				KeyValue.of(HighCardinalityKeyNames.KEY, context.getKey()));
	}

}

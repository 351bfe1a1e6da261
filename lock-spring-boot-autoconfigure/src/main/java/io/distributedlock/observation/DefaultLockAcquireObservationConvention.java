package io.distributedlock.observation;

import io.distributedlock.observation.LockObservationDocumentation.HighCardinalityKeyNames;
import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;

/**
 * The observation {@code distributed.lock.acquire}.
 *
 * @since 0.1.0
 */
public class DefaultLockAcquireObservationConvention implements LockAcquireObservationConvention {

	private static final DefaultTags<LockAcquireObservationContext.Outcome> TAGS = new DefaultTags<>(
			LockAcquireObservationContext.Outcome.class);

	@Override
	public String getName() {
		return "distributed.lock.acquire";
	}

	@Override
	public String getContextualName(LockAcquireObservationContext context) {
		return "acquire " + context.getLockName();
	}

	@Override
	public KeyValues getLowCardinalityKeyValues(LockAcquireObservationContext context) {
		return TAGS.of(context);
	}

	@Override
	public KeyValues getHighCardinalityKeyValues(LockAcquireObservationContext context) {
		KeyValue key = KeyValue.of(HighCardinalityKeyNames.KEY, context.getKey());
		Long token = context.getFencingToken();
		KeyValues keyValues = (token != null)
				? KeyValues.of(KeyValue.of(HighCardinalityKeyNames.FENCING_TOKEN, token.toString()), key)
				: KeyValues.of(key);
		String holder = context.getHolder();
		return (holder != null) ? keyValues.and(KeyValue.of(HighCardinalityKeyNames.HOLDER, holder)) : keyValues;
	}

}

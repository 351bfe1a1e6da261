package io.distributedlock.observation;

import java.lang.reflect.Method;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;
import io.micrometer.observation.Observation;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link LockObservationContext}, which keeps its key values itself.
 */
class LockObservationContextTests {

	/**
	 * Found by reflection, so that a method that Micrometer adds is compared, too.
	 */
	private static final List<Method> METHODS = Stream.of(Observation.Context.class.getMethods())
		.filter((method) -> method.toString().contains("KeyValue") || method.getName().matches("clear|toString"))
		.sorted(Comparator.comparing(Method::toString))
		.toList();

	private final Random random = new Random(1);

	private final Observation.Context context = new LockHoldObservationContext("orders", "42", "redis", 1);

	@Test
	void keyValuesBehaveAsInTheContextOfMicrometer() throws Exception {
		assertThat(METHODS).hasSizeGreaterThanOrEqualTo(15);
		Observation.Context reference = new Observation.Context();
		for (int i = 0; i < 3000; i++) {
			Method method = METHODS.get(this.random.nextInt(METHODS.size()));
			Object[] arguments = Stream.of(method.getParameterTypes()).map(this::any).toArray();
			Object expected = method.invoke(reference, arguments);
			assertThat(method.invoke(this.context, arguments)).as(method.getName())
				.isEqualTo((expected == reference) ? this.context : expected);
		}
	}

	private Object any(Class<?> type) {
		if (type == KeyValues.class) {
			return KeyValues.of(Stream.generate(this::keyValue).limit(this.random.nextInt(4)).toList());
		}
		if (type == String[].class) {
			return Stream.generate(this::key).limit(this.random.nextInt(3)).toArray(String[]::new);
		}
		return (type == KeyValue.class) ? keyValue() : key();
	}

	private KeyValue keyValue() {
		return KeyValue.of(key(), "value-" + this.random.nextInt(3));
	}

	private String key() {
		return "key-" + this.random.nextInt(6);
	}

	@Test
	void keyValuesThatThreadsAddAtOnceAreAllKept() {
		IntStream.range(0, 1000)
			.parallel()
			.forEach((i) -> this.context.addHighCardinalityKeyValue(KeyValue.of("key-" + i, "value")));
		assertThat(this.context.getHighCardinalityKeyValues()).hasSize(1000);
	}

}

package io.distributedlock.spec;

import java.time.Duration;
import java.util.stream.Stream;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Checks the larger models, one after the other. The system property {@code models.only}
 * selects one by its name.
 */
@Tag("models")
@Tag("boot-neutral")
class LargeModelsIntegrationTests {

	private static final Duration TIMEOUT = Duration.ofHours(2);

	private static final String ONLY = System.getProperty("models.only", "");

	static Stream<Model> models() {
		Model handOver = Model.read("HandOver", "HandOver");
		Model progress = Model.read("HandOver", "HandOverProgress");
		Model redlock = Model.read("Redlock", "Redlock");
		return Stream
			.of(handOver.with("MaxGen", "3"), handOver.with("Repeats", "TRUE").with("MaxGrants", "3"),
					handOver.with("Contenders", "{a, b, c}").with("Block", "1"), progress.with("MaxFaults", "2"),
					progress.with("MaxGen", "2"), redlock.with("Late", "TRUE"), redlock.with("MaxRestarts", "2"),
					redlock.with("MaxToken", "3"), Model.read("RedlockSharing", "RedlockReaders"))
			.filter((model) -> ONLY.isEmpty() || model.name().equals(ONLY));
	}

	@ParameterizedTest
	@MethodSource("models")
	void modelHolds(Model model) throws Exception {
		ModelCheck check = ModelCheck.run(model, Runtime.getRuntime().availableProcessors(), TIMEOUT);
		assertThat(check.holds()).as(check.output()).isTrue();
	}

}

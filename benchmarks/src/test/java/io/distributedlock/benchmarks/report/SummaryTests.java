package io.distributedlock.benchmarks.report;

import java.util.List;
import java.util.stream.DoubleStream;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link Summary}.
 */
class SummaryTests {

	@Test
	void isTheMedianWithLowestAndHighest() {
		assertThat(summary(30, 10, 20.5)).hasToString("20.5 (10–30)");
	}

	@Test
	void isTheMeanOfTheMiddleTwoOfAnEvenNumber() {
		assertThat(summary(4, 1, 2, 3).median().value()).isEqualTo(2.5);
	}

	@Test
	void isOneNumberWhenAllAreTheSame() {
		assertThat(summary(2, 2)).hasToString("2");
	}

	@Test
	void keepsThreeDigits() {
		assertThat(List.of(12_345.6, 12.345, 1.2345, 0.12345)).map(Summary::format)
			.containsExactly("12,346", "12.3", "1.23", "0.123");
	}

	private static Summary summary(double... values) {
		return Summary.of(DoubleStream.of(values).mapToObj((value) -> new Figure(value, false)).toList());
	}

}

package io.distributedlock.interceptor.key;

import java.lang.reflect.Method;
import java.math.BigDecimal;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.UUID;
import java.util.stream.Stream;

import io.distributedlock.LockSpec;
import io.distributedlock.testsupport.OwnLog;
import org.aopalliance.intercept.MethodInvocation;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardEvaluationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for the warning of code that passes the {@code toString()} of a value, while an
 * annotation passes the value itself.
 */
class RawKeysTests {

	// The library remembers names for the life of the JVM
	private final String name = "raw-" + UUID.randomUUID();

	private final OwnLog log = new OwnLog();

	static Stream<Object> valuesWhoseKeyIsNotTheirText() {
		return Stream.of(new BigDecimal("10.50"), new BigDecimal("1E+3"),
				OffsetDateTime.parse("2027-01-05T10:00:00.500+01:00"),
				ZonedDateTime.parse("2027-01-05T10:00+01:00[Europe/Vienna]"));
	}

	@AfterEach
	void closeLog() {
		this.log.close();
	}

	@ParameterizedTest
	@MethodSource("valuesWhoseKeyIsNotTheirText")
	void textOfAValueGetsOneWarning(Object value) {
		String annotated = keyOfAnnotation(value);
		assertThat(LockSpec.of(this.name, value.toString()).key()).isNotEqualTo(annotated);
		assertThat(LockSpec.of(this.name).withKey(value.toString()).key()).isNotEqualTo(annotated);
		assertThat(this.log.warnings()).singleElement()
			.asString()
			.contains(this.name, "different locks", "Pass the value itself");
	}

	@ParameterizedTest
	@MethodSource("valuesWhoseKeyIsNotTheirText")
	void valueItselfGetsTheSameLockAndNoWarning(Object value) {
		String annotated = keyOfAnnotation(value);
		assertThat(LockSpec.of(this.name, value).key()).isEqualTo(annotated);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void textThatOnlyLooksLikeADecimalGetsNoWarning() {
		String annotated = keyOfAnnotation("2.10");
		assertThat(LockSpec.of(this.name, "2.10").key()).isEqualTo(annotated);
		assertThat(this.log.warnings()).isEmpty();
	}

	private String keyOfAnnotation(Object value) {
		Method method = Prices.class.getMethods()[0];
		MethodInvocation call = mock();
		given(call.getMethod()).willReturn(method);
		given(call.getArguments()).willReturn(new Object[] { value });
		LockKeyExpression key = new LockKeyExpression("Prices.set", "#value", LockVariables.of(method, Prices.class),
				true, new KeySettings(new SpelExpressionParser(), new StandardEvaluationContext()));
		return key.evaluate(call, LockSpec.of(this.name), false).get(0).key();
	}

	interface Prices {

		void set(Object value);

	}

}

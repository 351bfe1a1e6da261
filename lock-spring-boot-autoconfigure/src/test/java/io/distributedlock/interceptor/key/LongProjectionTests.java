package io.distributedlock.interceptor.key;

import java.lang.reflect.Method;
import java.util.AbstractList;
import java.util.List;

import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import org.aopalliance.intercept.MethodInvocation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests that a projection may yield the most keys that a call can have, whatever SpEL's
 * own limit of operations is.
 */
@Tag("internals")
class LongProjectionTests {

	private static final Method METHOD = ReflectionUtils.findMethod(Stock.class, "reserve", List.class);

	@Test
	void limitOfSpelDoesNotApply() {
		assertThat(keys("#items.![shop + ':' + id]", new Items(6000))).hasSize(6000);
	}

	@ParameterizedTest
	@Tag("full")
	@ValueSource(strings = { "#items.![id]",
			"#items.?[id >= 0 and shop != null].![shop.trim().toLowerCase() + ':' + #this.shop.length() + ':' + #this.id]" })
	void projectionMayYieldTheMostKeys(String expression) {
		assertThat(keys(expression, new Items(LockLeases.MAX_SIZE))).hasSize(LockLeases.MAX_SIZE);
	}

	@ParameterizedTest
	@Tag("full")
	@ValueSource(strings = { "#items.![id]", "#items.![shop + ':' + id]" })
	void hugeProjectionIsRefusedEarly(String expression) {
		Items items = new Items(3_000_000);
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> keys(expression, items))
			.withMessageContaining("at most 100000 keys");
		assertThat(items.read).isLessThan(1_000_000);
	}

	private static List<LockSpec> keys(String expression, Items items) {
		MethodInvocation invocation = mock();
		given(invocation.getMethod()).willReturn(METHOD);
		given(invocation.getThis()).willReturn(new Stock());
		given(invocation.getArguments()).willReturn(new Object[] { items });
		KeySettings settings = new KeySettings(new SpelExpressionParser(),
				LockEvaluationContext.shared(new DefaultListableBeanFactory()));
		return new LockKeyExpression("here", expression, LockVariables.of(METHOD, Stock.class), false, settings)
			.evaluate(invocation, LockSpec.of("stock"), false);
	}

	public record Item(String shop, long id) {

	}

	static class Stock {

		void reserve(List<Item> items) {
		}

	}

	/**
	 * A list that needs no heap, and tells how far it was read.
	 */
	private static final class Items extends AbstractList<Item> {

		private final int size;

		private int read;

		Items(int size) {
			this.size = size;
		}

		@Override
		public Item get(int index) {
			this.read = index + 1;
			return new Item("vienna", index);
		}

		@Override
		public int size() {
			return this.size;
		}

	}

}

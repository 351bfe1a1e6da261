package io.distributedlock.interceptor;

import java.util.List;
import java.util.Map;
import java.util.Optional;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.interceptor.key.KeyCheck;
import io.distributedlock.interceptor.key.LockVariables;
import io.distributedlock.testsupport.NeedsSpringBoot4;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aot.generate.GenerationContext;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.factory.aot.BeanRegistrationAotContribution;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardTypeLocator;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link KeyCheck} and {@link LockKeyAotProcessor}.
 */
@Tag("internals")
class KeyCheckTests {

	@ParameterizedTest
	@ValueSource(strings = { "#command.orderId", "#command.order.id", "#command.order().id()",
			"#command.order.tenant()", "#command.order.tenant.length()", "#all.![order.id]", "#all[0].order.id",
			"#all.?[order.id > 1].![orderId]", "#byId['x'].order.id", "#byId[x].order.id", "#maybe?.orderId",
			"#any.whatever", "#number.intValue()", "#all.size()", "#generic.orderId", "#command.order['id']",
			"#all.^[orderId != null].orderId", "#open.whatever", "#array.length" })
	void acceptsWhatTheTypesHave(String expression) {
		check(expression);
	}

	@ParameterizedTest
	@CsvSource(quoteCharacter = '"',
			value = { "#command.orderID, property 'orderID'", "#command.order.idd, property 'idd'",
					"'x' + #command.order.idd, property 'idd'", "#command.getOrder(), method 'getOrder'",
					"#all.![orderID], property 'orderID'", "#all[0].orderID, property 'orderID'",
					"#all.?[idd > 1].![orderId], property 'idd'", "#byId['x'].idd, property 'idd'",
					"#maybe?.orderID, property 'orderID'", "#number.value, property 'value'",
					"#command.orderId.value, property 'value'", "#generic.orderID, property 'orderID'",
					"#command.order.tenant.id, property 'id'", "#any.call(#command.orderID), property 'orderID'" })
	void refusesWhatTheTypesDoNotHave(String expression, String member) {
		assertThatExceptionOfType(InvalidLockDefinitionException.class).isThrownBy(() -> check(expression))
			.satisfies((ex) -> assertThat(ex.getProblem())
				.startsWith("Its key '%s' uses the %s, but ".formatted(expression, member)))
			.satisfies(
					(ex) -> assertThat(ex.getAction()).isEqualTo("Correct the name, or declare a type that has it."));
	}

	@Test
	void asksForAGetterOfAPrivateField() {
		assertThatExceptionOfType(InvalidLockDefinitionException.class).isThrownBy(() -> check("#command.note.text"))
			.withMessageContaining("Add a public getter");
	}

	@Test
	@NeedsSpringBoot4("a predicate for hints of Spring Framework 7")
	void registersHintsForTheTypesOfKeys() {
		DefaultListableBeanFactory beanFactory = new DefaultListableBeanFactory();
		beanFactory.registerBeanDefinition("service", new RootBeanDefinition(Service.class));
		beanFactory.registerBeanDefinition("other", new RootBeanDefinition(Order.class));
		BeanRegistrationAotContribution contribution = new LockKeyAotProcessor()
			.processAheadOfTime(RegisteredBean.of(beanFactory, "service"));
		RuntimeHints hints = new RuntimeHints();
		GenerationContext generation = mock();
		given(generation.getRuntimeHints()).willReturn(hints);
		contribution.applyTo(generation, mock());
		assertThat(RuntimeHintsPredicates.reflection()
			.onMethodInvocation(ReflectionUtils.findMethod(Command.class, "order"))).accepts(hints);
		assertThat(
				RuntimeHintsPredicates.reflection().onMethodInvocation(ReflectionUtils.findMethod(Order.class, "id")))
			.accepts(hints);
		assertThat(new LockKeyAotProcessor().processAheadOfTime(RegisteredBean.of(beanFactory, "other"))).isNull();
	}

	private static KeyCheck check(String expression) {
		KeyCheck check = new KeyCheck("here", expression,
				LockVariables.of(ReflectionUtils.findMethod(Service.class, "call", (Class<?>[]) null), Service.class),
				new StandardTypeLocator(), (bean) -> null);
		check.check(new SpelExpressionParser().parseRaw(expression).getAST(), true);
		return check;
	}

	record Order(long id, String tenant) {

	}

	static class Note {

		private String text;

	}

	record Command(String orderId, Order order, Note note) {

	}

	interface Open {

	}

	static class Generic<T> {

		void call(Command command, List<Command> all, Map<String, Command> byId, Optional<Command> maybe, Object any,
				long number, T generic, Open open, int[] array) {
		}

	}

	static class Service extends Generic<Command> {

		@DistributedLock(name = "order", key = "#command.order.id")
		void pay(Command command) {
		}

	}

}

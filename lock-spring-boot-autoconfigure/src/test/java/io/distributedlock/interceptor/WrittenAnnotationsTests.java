package io.distributedlock.interceptor;

import java.math.BigDecimal;
import java.time.Year;
import java.util.List;
import java.util.Locale;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.support.AopUtils;
import org.springframework.aot.generate.GenerationContext;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for annotations as people write them, in an application context.
 */
@ExtendWith(OutputCaptureExtension.class)
class WrittenAnnotationsTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class, DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory", "spring.aop.proxy-target-class=false");

	@ParameterizedTest
	@ValueSource(classes = { TextHandler.class, FinalHandler.class })
	@SuppressWarnings("unchecked")
	void locksGenericMethodBehindAJdkProxy(Class<?> type) {
		this.runner.withBean(type).run((context) -> {
			Handler<String> handler = context.getBean(Handler.class);
			assertThat(AopUtils.isJdkDynamicProxy(handler)).isTrue();
			assertThat(handler.handle("7")).isEqualTo("order::7");
		});
	}

	@ParameterizedTest
	@ValueSource(strings = { "0", "PT0S" })
	void acceptsNoMinHoldAndWarnsOfAMissingUnit(String zero, CapturedOutput output) {
		this.runner.withBean(Times.class).withPropertyValues("zero=" + zero).run((context) -> {
			assertThat(context.getBean(Times.class).release()).isEqualTo(ReleaseOutcome.RELEASED);
			assertThat(output).containsOnlyOnce("has no unit").contains("or 30000ms for milliseconds");
		});
	}

	@Test
	void refusesParameterInTheName() {
		this.runner.withBean(TemplateName.class)
			.run((context) -> assertThat(context).getFailure()
				.hasStackTraceContaining("name = \"order\", key = \"#id\""));
	}

	@Test
	void registersHintsForBeansTypesAndRecords() throws Exception {
		DefaultListableBeanFactory beans = new DefaultListableBeanFactory();
		beans.registerBeanDefinition("service", new RootBeanDefinition(References.class));
		beans.registerBeanDefinition("tenants", new RootBeanDefinition(Tenants.class));
		RuntimeHints hints = new RuntimeHints();
		GenerationContext generation = mock();
		given(generation.getRuntimeHints()).willReturn(hints);
		new LockKeyAotProcessor().processAheadOfTime(RegisteredBean.of(beans, "service")).applyTo(generation, mock());
		assertThat(List.of(Tenants.class, Locale.class, Year.class))
			.allSatisfy((type) -> assertThat(RuntimeHintsPredicates.reflection()
				.onType(type)
				.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(hints));
		assertThat(RuntimeHintsPredicates.reflection().onType(Price.class)).accepts(hints);
	}

	interface Handler<T> {

		String handle(T message);

	}

	static class TextHandler implements Handler<String> {

		@Override
		@DistributedLock(name = "#{'order'}", key = "#id")
		public String handle(String id) {
			return LockLease.ensureCurrent().key();
		}

	}

	static final class FinalHandler extends TextHandler {

		@Override
		public String handle(String id) {
			return super.handle(id).strip();
		}

	}

	static class Times {

		@DistributedLock(name = "order", ttl = "30000", waitTime = "0", minHold = "${zero}")
		ReleaseOutcome release() {
			return LockLease.ensureCurrent().release();
		}

	}

	static class TemplateName {

		@DistributedLock(name = "order-#{#id}")
		void pay(long id) {
		}

	}

	interface Tenants {

		Locale current();

	}

	record Price(BigDecimal amount) {

	}

	static class References {

		@DistributedLock(key = "@tenants.current().country + ':' + T(java.time.Year).of(#year) + ':' + #price")
		void pay(int year, Price price) {
		}

	}

}

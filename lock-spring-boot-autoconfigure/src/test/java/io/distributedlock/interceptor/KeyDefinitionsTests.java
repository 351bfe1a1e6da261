package io.distributedlock.interceptor;

import java.util.List;
import java.util.Map;

import io.distributedlock.DistributedLock;
import io.distributedlock.interceptor.key.LockKeyExpression;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.description.annotation.AnnotationDescription;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.implementation.StubMethod;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.expression.ParseException;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the checks of a {@link LockKeyExpression} at startup.
 */
class KeyDefinitionsTests extends AbstractDefinitionsTests {

	@Test
	void refusesNameWhenClassFileHasNoParameterNames() {
		Class<?> type = withoutParameterNames("#orderId");
		assertThatDefinitionIsRefused(type).withMessage("Invalid @DistributedLock on example.Orders.run(String, long): "
				+ "Its key '#orderId' uses '#orderId', but the parameter names of the method are not in its class file. "
				+ "Compile with -parameters, or use positions: #p0, #a0, #p1, #a1, #root.");
	}

	@Test
	void acceptsPositionWhenClassFileHasNoParameterNames() {
		assertThat(methods(true).hasLocks(withoutParameterNames("#p0 + ':' + #a1"))).isTrue();
	}

	@Test
	void refusesUnknownVariableAndNamesTheKnownOnes() {
		assertThatDefinitionIsRefused(UnknownVariable.class)
			.withMessage("Invalid @DistributedLock on " + UnknownVariable.class.getName() + ".pay(String, long): "
					+ "Its key ''order:' + #orderID' uses '#orderID', which is not a parameter of the method. "
					+ "Use one of #p0, #a0, #p1, #a1, #orderId, #amount, #root.");
	}

	@ParameterizedTest
	@ValueSource(classes = { PositionOutOfRange.class, UnknownInProjection.class, UnknownInBranch.class,
			UnknownInArgument.class, UnknownInIndex.class, UnknownInMethodAnnotation.class })
	void findsUnknownVariableEverywhere(Class<?> type) {
		assertThatDefinitionIsRefused(type)
			.satisfies((ex) -> assertThat(ex.getProblem()).contains("which is not a parameter of the method"));
	}

	@ParameterizedTest
	@ValueSource(classes = { Assigning.class, Incrementing.class, Decrementing.class })
	void refusesExpressionThatChangesSomething(Class<?> type) {
		assertThatDefinitionIsRefused(type).satisfies((ex) -> {
			assertThat(ex.getProblem()).endsWith("' changes a value.");
			assertThat(ex.getAction()).isEqualTo("Write an expression without side effects; to compare, use ==.");
		});
	}

	@Test
	void refusesUnparsableExpression() {
		assertThatDefinitionIsRefused(Unparsable.class).satisfies((ex) -> {
			assertThat(ex.getProblem()).startsWith("Its key '#id +' is not a SpEL expression: ");
			assertThat(ex.getAction())
				.isEqualTo("Write a SpEL expression, such as key = \"#orderId\", or put text into single quotes.");
			assertThat(ex).hasCauseInstanceOf(ParseException.class);
		});
		assertThatDefinitionIsRefused(BlankKey.class)
			.satisfies((ex) -> assertThat(ex.getProblem()).startsWith("Its key ' ' is not a SpEL expression: "));
	}

	@Test
	void acceptsExpressionsWithKnownMembers() {
		assertThat(methods(true).hasLocks(Accepted.class)).isTrue();
	}

	@Test
	void refusesMethodOfAnnotatedClassWithoutTheParameterOfTheKey() {
		assertThatDefinitionIsRefused(OnClass.class).satisfies((ex) -> {
			assertThat(ex.getLocation())
				.isEqualTo("%1$s (for its method %1$s.size())".formatted(OnClass.class.getName()));
			assertThat(ex.getProblem()).isEqualTo("Its key '#id' uses '#id', which is not a parameter of the method.");
		});
	}

	private static Class<?> withoutParameterNames(String key) {
		return new ByteBuddy().subclass(Object.class)
			.name("example.Orders")
			.defineMethod("run", void.class, Visibility.PUBLIC)
			.withParameters(String.class, long.class)
			.intercept(StubMethod.INSTANCE)
			.annotateMethod(lock("key", key))
			.make()
			.load(KeyDefinitionsTests.class.getClassLoader())
			.getLoaded();
	}

	private static AnnotationDescription lock(String attribute, String value) {
		return AnnotationDescription.Builder.ofType(DistributedLock.class).define(attribute, value).build();
	}

	static class UnknownVariable {

		@DistributedLock(key = "'order:' + #orderID")
		void pay(String orderId, long amount) {
		}

	}

	static class PositionOutOfRange {

		@DistributedLock(key = "#p2")
		void pay(String orderId, long amount) {
		}

	}

	static class UnknownInProjection {

		@DistributedLock(key = "#ids.![#this + #typo]")
		void pay(String[] ids) {
		}

	}

	static class UnknownInBranch {

		@DistributedLock(key = "#amount > 1 ? #orderId : #typo")
		void pay(String orderId, long amount) {
		}

	}

	static class UnknownInArgument {

		@DistributedLock(key = "#orderId.concat(#typo)")
		void pay(String orderId, long amount) {
		}

	}

	static class UnknownInIndex {

		@DistributedLock(key = "#ids[#typo]")
		void pay(String[] ids) {
		}

	}

	static class UnknownInMethodAnnotation {

		@DistributedLock(key = "#orderId")
		@DistributedLock(key = "#typo")
		void pay(String orderId) {
		}

	}

	static class Assigning {

		@DistributedLock(key = "#orderId = 'x'")
		void pay(String orderId, long amount) {
		}

	}

	static class Incrementing {

		@DistributedLock(key = "#amount++")
		void pay(String orderId, long amount) {
		}

	}

	static class Decrementing {

		@DistributedLock(key = "--#amount")
		void pay(String orderId, long amount) {
		}

	}

	static class Unparsable {

		@DistributedLock(key = "#id +")
		void pay(String orderId, long amount) {
		}

	}

	static class BlankKey {

		@DistributedLock(key = " ")
		void pay(String orderId, long amount) {
		}

	}

	@DistributedLock(key = "#id")
	static class OnClass {

		void pay(String id) {
		}

		int size() {
			return 0;
		}

	}

	static class Accepted {

		@DistributedLock(key = "#root.args[0] + '/' + #this.methodName + '/' + methodName + '/' + targetClass.name")
		void root(String id) {
		}

		@DistributedLock(key = "#ids.![id]")
		void projection(List<Map<String, String>> ids) {
		}

		@DistributedLock(key = "#ids.?[id == 'x'].![#this]")
		void selection(List<Map<String, String>> ids) {
		}

		@DistributedLock(key = "#ids[first]")
		void index(Map<String, String> ids) {
		}

		@DistributedLock(key = "{first: #id}.first")
		void map(String id) {
		}

		@DistributedLock(key = "T(java.util.Objects).hash(#id) + ':' + @bean.call(#p0, #a0)")
		void types(String id) {
		}

		@DistributedLock(key = "new StringBuilder(#id).reverse()")
		void constructor(String id) {
		}

		@DistributedLock(key = "(#id instanceof T(String)) && #id matches '[a-z]*' ? #id : 'other'")
		void operators(String id) {
		}

		@DistributedLock(key = "#id?.length() ?: 0")
		void elvis(String id) {
		}

	}

}

package io.distributedlock.interceptor;

import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.OnContention;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.interceptor.call.Calls;
import io.distributedlock.interceptor.call.LockedMethod;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the refusal of invalid annotations, and for its messages.
 */
class InvalidDefinitionsTests extends AbstractDefinitionsTests {

	@ParameterizedTest
	@MethodSource("refusals")
	void refuses(Class<?> type, String problem, String action) {
		assertThatDefinitionIsRefused(type).satisfies((ex) -> {
			assertThat(ex.getProblem()).isEqualTo(problem);
			assertThat(ex.getAction()).isEqualTo(action);
			assertThat(ex.getLocation()).isEqualTo(type.getName() + ".run()");
		});
	}

	static Stream<Arguments> refusals() {
		return Stream.of(
				Arguments.of(NeitherKeyNorName.class, "It has neither a key nor a name.",
						"Set key to a SpEL expression for one lock per value, or name for one lock for all calls."),
				Arguments.of(IllegalName.class, "Its name 'orders::eu' is not allowed.",
						"Use only the letters a-z and A-Z, digits, '.', '_' and '-'."),
				Arguments.of(IllegalResolvedName.class,
						"Its name '${lock.wait}!' (resolved to '1m30s!') is not allowed.",
						"Use only the letters a-z and A-Z, digits, '.', '_' and '-'."),
				Arguments.of(EmptyName.class, "Its name '${lock.empty}' (resolved to '') is not allowed.",
						"Use only the letters a-z and A-Z, digits, '.', '_' and '-'."),
				Arguments.of(UnresolvableName.class, "Its name '${missing}' cannot be resolved.",
						"Define the property, or add a default as in ${property:default}."),
				Arguments.of(UnresolvedName.class, "Its name '${left.as.it.is}' cannot be resolved.",
						"Define the property, or add a default as in ${property:default}."),
				Arguments.of(NoDuration.class, "Its ttl '10 parsecs' is not a duration.",
						"Write it like 10s, 500ms, 1m30s or PT10S."),
				Arguments.of(NoWaitDuration.class,
						"Its waitTime '${lock.name}' (resolved to 'orders') is not a duration.",
						"Write it like 10s, 500ms, 1m30s or PT10S."),
				Arguments.of(HugeDuration.class, "Its ttl '99999999999999999999s' is not a duration.",
						"Write it like 10s, 500ms, 1m30s or PT10S."),
				Arguments.of(ShortTtl.class, "Its ttl '99ms' is out of range.",
						"'ttl' must be from 100 ms to 365 days but is PT0.099S."),
				Arguments.of(NegativeTtl.class, "Its ttl '-10s' is out of range.",
						"'ttl' must be from 100 ms to 365 days but is PT-10S."),
				Arguments.of(NegativeWaitTime.class, "Its waitTime '-1' is out of range.",
						"'waitTime' must be from 0 to 365 days but is PT-0.001S."),
				Arguments.of(LongWaitTime.class, "Its waitTime '366d' is out of range.",
						"'waitTime' must be from 0 to 365 days but is PT8784H."),
				Arguments.of(BadRenew.class, "Its renew 'yes' is neither true nor false.",
						"Write \"true\", \"false\", or leave it empty for the default."),
				Arguments.of(BlankConstant.class,
						"Its key '''' is constant but not valid. The key '''' of @DistributedLock on "
								+ BlankConstant.class.getName() + ".run() is blank. "
								+ "All calls without a value would share one lock: pass a value.",
						"Write a SpEL expression that yields a text for each call."),
				Arguments.of(NullConstant.class,
						"Its key 'null' is constant but not valid. The key 'null' of @DistributedLock on "
								+ NullConstant.class.getName() + ".run() is null. "
								+ "All calls without a value would share one lock: pass a value. "
								+ "To lock only some calls, see docs/annotation.md#locking-only-some-calls.",
						"Write a SpEL expression that yields a text for each call."),
				Arguments.of(TemplateKey.class, "Its key '#{#id}' is a template.",
						"Write plain SpEL without '#{' and '${', such as key = \"#orderId\"."),
				Arguments.of(PlaceholderKey.class, "Its key ''${lock.name}'' is a template.",
						"Write plain SpEL without '#{' and '${', such as key = \"#orderId\"."),
				Arguments.of(FunctionKey.class,
						"Its key '#md5(1)' calls the function #md5(1), but there are no functions.",
						"Call a method of an argument, or of a bean as in @bean.method()."),
				Arguments.of(BareWordKey.class, "Its key 'orders' uses 'orders', which is not a property of #root.",
						"For one lock for all calls, write name = \"orders\" and leave out the key. "
								+ "For one lock per value, write a parameter with '#', as in key = \"#id\"."),
				Arguments.of(ProjectedCallKey.class, "Its key '![id]' uses 'id', which is not a property of #root.",
						"Put a text into single quotes, as in key = \"'id:' + #id\". "
								+ "For one lock per value, write a parameter with '#', as in key = \"#id\"."),
				Arguments.of(NoParameterKey.class, "Its key '#p0' uses '#p0', which is not a parameter of the method.",
						"Use one of #root."),
				Arguments.of(PrivateMethod.class,
						"The method is private, and a proxy does not intercept it: it would run without the lock.",
						"Annotate a method that other beans call, or use LockOperations in the code."),
				Arguments.of(StaticMethod.class,
						"The method is static, and a proxy does not intercept it: it would run without the lock.",
						"Annotate a method that other beans call, or use LockOperations in the code."),
				Arguments.of(FinalMethod.class,
						"The method is final, and a proxy that is a subclass does not intercept it: it would run "
								+ "without the lock.",
						"Remove final (in Kotlin, make it open), annotate other methods instead of the type, or use "
								+ "LockOperations in the code."),
				Arguments.of(SkippedInt.class,
						"onContention is SKIP, but the method returns int, which has no empty value.",
						"Use THROW, or return a type that can be empty, such as Optional, or may be null."),
				Arguments.of(SkippedBoolean.class,
						"onContention is SKIP, but the method returns boolean, which has no empty value.",
						"Use THROW, or return a type that can be empty, such as Optional, or may be null."),
				Arguments.of(ShortMaxHold.class, "Its maxHold '99ms' is out of range.",
						"'maxHold' must be from 100 ms to 365 days but is PT0.099S."),
				Arguments.of(NegativeMinHold.class, "Its minHold '-1s' is out of range.",
						"'minHold' must be from 100 ms to 365 days but is PT-1S."),
				Arguments.of(MinHoldLongerThanMaxHold.class, "Its minHold 10s is longer than its maxHold 5s.",
						"Set minHold to a time that is not longer than maxHold."),
				Arguments.of(SkippedIntOnStoreFailure.class,
						"onStoreFailure is SKIP, but the method returns int, which has no empty value.",
						"Use THROW, or return a type that can be empty, such as Optional, or may be null."),
				Arguments.of(SameKeyTwice.class, "It locks the key 'orders::all' twice.",
						"Remove one of the annotations, or give them different keys."));
	}

	@Test
	void checksAllMethodsOfClassAtOnce() {
		assertThatDefinitionIsRefused(SecondMethodIsWrong.class)
			.satisfies((ex) -> assertThat(ex.getLocation()).endsWith(".second()"));
	}

	@Test
	void acceptsSkipWithoutResult() {
		assertThat(methods(true).hasLocks(SkippedVoid.class)).isTrue();
	}

	@Test
	void timesThatTheStoreCannotKeepAreRefused() {
		this.limits = StoreLimits.ofRedlock(Duration.ofSeconds(19));
		assertThatDefinitionIsRefused(LongTtl.class).satisfies((ex) -> {
			assertThat(ex.getProblem())
				.isEqualTo("Its ttl is PT20S, but the store keeps no lock for longer than PT19S.");
			assertThat(ex.getAction()).isEqualTo(
					"Shorten it, or raise 'distributed-lock.redlock.max-ttl' in all programs that use these nodes, "
							+ "and restart no node meanwhile. After each start, a node does not vote for that long.");
		});
		assertThatDefinitionIsRefused(LongMinHold.class)
			.satisfies((ex) -> assertThat(ex.getProblem()).startsWith("Its minHold is PT20S, but"));
		assertThat(methods(true).hasLocks(LongTtlButShortMaxHold.class)).isTrue();
		this.limits = StoreLimits.ofRedlock(Duration.ofSeconds(20));
		assertThat(methods(true).hasLocks(LongTtl.class)).isTrue();
		assertThat(methods(true).hasLocks(LongMinHold.class)).isTrue();
	}

	@ParameterizedTest
	@ValueSource(strings = { "-1", "ten", "2147483648" })
	void wrongLimitOfWaitersIsRefused(String limit) {
		this.properties = Map.of("waiters", limit);
		assertThatDefinitionIsRefused(ConfiguredWaiters.class)
			.withMessageContainingAll("Its maxWaiters must be a number from 0", limit);
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void lenientSourceLetsTheCallsOfABrokenMethodFail(CapturedOutput output) throws Exception {
		this.lenient = true;
		LockedMethodRegistry methods = methods(true);
		assertThat(methods.hasLocks(SecondMethodIsWrong.class)).isTrue();
		assertThat(output).containsOnlyOnce("SecondMethodIsWrong.second(): ")
			.contains("Until then, each call of the method fails.");
		LockedMethod locked = methods.find(SecondMethodIsWrong.class.getDeclaredMethod("second"),
				SecondMethodIsWrong.class);
		assertThat(locked.isDisabled()).isFalse();
		assertThatExceptionOfType(InvalidLockDefinitionException.class).isThrownBy(() -> Calls.specsOf(locked))
			.satisfies((ex) -> assertThat(ex.getLocation()).endsWith(".second()"));
		LockedMethod sound = methods.find(SecondMethodIsWrong.class.getDeclaredMethod("run"),
				SecondMethodIsWrong.class);
		assertThat(Calls.specsOf(sound)).hasSize(1);
	}

	static class NeitherKeyNorName {

		@DistributedLock(ttl = "10s")
		void run() {
		}

	}

	static class IllegalName {

		@DistributedLock(name = "orders::eu")
		void run() {
		}

	}

	static class IllegalResolvedName {

		@DistributedLock(name = "${lock.wait}!")
		void run() {
		}

	}

	static class EmptyName {

		@DistributedLock(name = "${lock.empty}", key = "'k'")
		void run() {
		}

	}

	static class UnresolvableName {

		@DistributedLock(name = "${missing}")
		void run() {
		}

	}

	static class UnresolvedName {

		@DistributedLock(name = LENIENT)
		void run() {
		}

	}

	static class NoDuration {

		@DistributedLock(name = "orders", ttl = "10 parsecs")
		void run() {
		}

	}

	static class NoWaitDuration {

		@DistributedLock(name = "orders", waitTime = "${lock.name}")
		void run() {
		}

	}

	static class HugeDuration {

		@DistributedLock(name = "orders", ttl = "99999999999999999999s")
		void run() {
		}

	}

	static class ShortTtl {

		@DistributedLock(name = "orders", ttl = "99ms")
		void run() {
		}

	}

	static class NegativeTtl {

		@DistributedLock(name = "orders", ttl = "-10s")
		void run() {
		}

	}

	static class NegativeWaitTime {

		@DistributedLock(name = "orders", waitTime = "-1")
		void run() {
		}

	}

	static class LongWaitTime {

		@DistributedLock(name = "orders", waitTime = "366d")
		void run() {
		}

	}

	static class BadRenew {

		@DistributedLock(name = "orders", renew = "yes")
		void run() {
		}

	}

	static class BlankConstant {

		@DistributedLock(key = "''")
		void run() {
		}

	}

	static class NullConstant {

		@DistributedLock(key = "null")
		void run() {
		}

	}

	static class TemplateKey {

		@DistributedLock(key = "#{#id}")
		void run() {
		}

	}

	static class PlaceholderKey {

		@DistributedLock(key = "'${lock.name}'")
		void run() {
		}

	}

	static class FunctionKey {

		@DistributedLock(key = "#md5(1)")
		void run() {
		}

	}

	static class BareWordKey {

		@DistributedLock(key = "orders")
		void run() {
		}

	}

	static class ProjectedCallKey {

		@DistributedLock(key = "![id]")
		void run() {
		}

	}

	static class NoParameterKey {

		@DistributedLock(key = "#p0")
		void run() {
		}

	}

	static class ShortMaxHold {

		@DistributedLock(name = "orders", maxHold = "99ms")
		void run() {
		}

	}

	static class NegativeMinHold {

		@DistributedLock(name = "orders", minHold = "-1s")
		void run() {
		}

	}

	static class MinHoldLongerThanMaxHold {

		@DistributedLock(name = "orders", minHold = "10s", maxHold = "5s")
		void run() {
		}

	}

	static class SkippedIntOnStoreFailure {

		@DistributedLock(name = "orders", onStoreFailure = OnStoreFailure.SKIP)
		int run() {
			return 1;
		}

	}

	static class SameKeyTwice {

		@DistributedLock(name = "orders", key = "'all'", ttl = "1s")
		@DistributedLock(name = "orders", key = "'all'", ttl = "2s")
		void run() {
		}

	}

	static class ConfiguredWaiters {

		@DistributedLock(name = "coupon", maxWaiters = "${waiters}")
		void run() {
		}

	}

	static class LongMinHold {

		@DistributedLock(name = "orders", minHold = "20s")
		void run() {
		}

	}

	static class LongTtlButShortMaxHold {

		@DistributedLock(name = "orders", ttl = "20s", maxHold = "19s")
		void run() {
		}

	}

	static class SkippedInt {

		@DistributedLock(name = "orders", onContention = OnContention.SKIP)
		int run() {
			return 1;
		}

	}

	static class SkippedBoolean {

		@DistributedLock(name = "orders", onContention = OnContention.SKIP)
		boolean run() {
			return true;
		}

	}

	static class SkippedVoid {

		@DistributedLock(name = "orders", onContention = OnContention.SKIP)
		void run() {
		}

	}

	static class SecondMethodIsWrong implements Runnable {

		@Override
		@DistributedLock(name = "orders")
		public void run() {
		}

		@DistributedLock
		void second() {
		}

	}

}

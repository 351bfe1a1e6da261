package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.time.Duration;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for how {@link LockAnnotationParser} reads the attributes of an annotation.
 */
class LockAnnotationParserTests extends AbstractDefinitionsTests {

	@Test
	void resolvesPlaceholders() {
		assertThat(spec(Placeholders.class)).isEqualTo(LockSpec.of("orders")
			.withTtl(Duration.ofSeconds(20))
			.withWaitTime(Duration.ofSeconds(90))
			.withRenew(true));
	}

	@Test
	void usesDefaultsWherePlaceholdersAreEmpty() {
		assertThat(spec(EmptyPlaceholders.class)).isEqualTo(LockSpec.of("orders"));
	}

	@ParameterizedTest
	@ValueSource(classes = { Seconds.class, Iso.class, Milliseconds.class, PlainMilliseconds.class, Composite.class,
			Spaces.class })
	void readsDurations(Class<?> type) {
		assertThat(spec(type).ttl()).isEqualTo(Duration.ofSeconds(10));
		assertThat(spec(type).waitTime()).isEqualTo(Duration.ZERO);
	}

	@Test
	void readsRenewIgnoringCase() {
		assertThat(spec(RenewTrue.class).renew()).isTrue();
		assertThat(spec(RenewFalse.class).renew()).isFalse();
	}

	@Test
	void shortestTimeToHoldMayBeTheLongest() {
		assertThat(spec(MinHoldIsMaxHold.class).minHold()).isEqualTo(Duration.ofSeconds(5));
	}

	@ParameterizedTest
	@ValueSource(classes = { ListOfOneKeyWithLease.class, ConcatenatedKeyWithLease.class })
	void oneKeyNeedsOneLease(Class<?> type) {
		assertThat(methods(true).hasLocks(type)).isTrue();
	}

	/**
	 * Set each new attribute here, so that the tests fail if it is ignored.
	 */
	@Test
	void annotationForTestsSetsEveryAttribute() throws Exception {
		DistributedLock annotation = EverythingSet.class.getDeclaredMethod("run").getAnnotation(DistributedLock.class);
		assertThat(DistributedLock.class.getDeclaredMethods())
			.filteredOn((attribute) -> attribute.getDefaultValue()
				.equals(ReflectionUtils.invokeMethod(attribute, annotation)))
			.extracting(Method::getName)
			.as("tested here and by LockInterceptorTests, LockPoliciesTests, OnceForTests and FenceTests")
			.containsExactlyInAnyOrder("key", "mode", "onContention", "fallback", "onceFor", "fenced");
	}

	@Test
	void namesLockAfterClassOfTargetAndMethod() {
		assertThat(spec(Inheriting.class).name()).isEqualTo("Inheriting.run");
	}

	@Test
	void namesLockOfAnonymousClass() {
		Object target = new Seconds() {
		};
		assertThat(spec(target.getClass()).name()).startsWith("LockAnnotationParserTests.").endsWith(".run");
	}

	@Test
	void describesDefinition() throws Exception {
		assertThat(methods(true).find(Seconds.class.getDeclaredMethod("run"), Seconds.class).definitions())
			.singleElement()
			.hasToString("@DistributedLock 'Seconds.run' on " + Seconds.class.getName() + ".run()");
	}

	static class Placeholders {

		@DistributedLock(name = "${lock.name}", ttl = "${lock.ttl}", waitTime = "${lock.wait}", renew = "${lock.renew}")
		void run() {
		}

	}

	static class EmptyPlaceholders {

		@DistributedLock(name = "orders", ttl = "${lock.empty}", waitTime = "${missing:}", renew = "${lock.empty}")
		void run() {
		}

	}

	static class Seconds {

		@DistributedLock(key = "'k'", ttl = "10s", waitTime = "0")
		void run() {
		}

	}

	static class Iso {

		@DistributedLock(key = "'k'", ttl = "PT10S", waitTime = "0")
		void run() {
		}

	}

	static class Milliseconds {

		@DistributedLock(key = "'k'", ttl = "10000ms", waitTime = "0")
		void run() {
		}

	}

	static class PlainMilliseconds {

		@DistributedLock(key = "'k'", ttl = "10000", waitTime = "0")
		void run() {
		}

	}

	static class Composite {

		@DistributedLock(key = "'k'", ttl = "0m10s", waitTime = "0")
		void run() {
		}

	}

	static class Spaces {

		@DistributedLock(key = "'k'", ttl = " 10s ", waitTime = "0")
		void run() {
		}

	}

	static class RenewTrue {

		@DistributedLock(name = "orders", renew = "TRUE")
		void run() {
		}

	}

	static class RenewFalse {

		@DistributedLock(name = "orders", renew = "false")
		void run() {
		}

	}

	static class Inheriting extends Seconds {

	}

	static class MinHoldIsMaxHold {

		@DistributedLock(name = "orders", minHold = "5s", maxHold = "5s")
		void run() {
		}

	}

	static class ListOfOneKeyWithLease {

		@DistributedLock(key = "{#id}")
		void run(String id, LockLease lease) {
		}

	}

	static class ConcatenatedKeyWithLease {

		@DistributedLock(key = "#id + '-eu'")
		void run(String id, LockLease lease) {
		}

	}

}

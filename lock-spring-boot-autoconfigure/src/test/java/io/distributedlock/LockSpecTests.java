package io.distributedlock;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

/**
 * Tests for {@link LockSpec}.
 */
class LockSpecTests {

	private static final Duration TIME = Duration.ofSeconds(7);

	private final LockSpec spec = LockSpec.of("k");

	@Test
	void hasDefaults() {
		assertThat(this.spec.key()).isEqualTo("k");
		assertThat(this.spec.name()).isEqualTo("k");
		assertThat(this.spec.ttl()).isNull();
		assertThat(this.spec.waitTime()).isNull();
		assertThat(this.spec.renew()).isNull();
		assertThat(this.spec.maxHold()).isNull();
		assertThat(this.spec.minHold()).isNull();
		assertThat(this.spec.isFair()).isFalse();
		assertThat(this.spec.isReentrant()).isTrue();
		assertThat(this.spec.onLost()).isEqualTo(OnLost.NOTIFY);
	}

	@Test
	void settingsAreSetOnACopy() {
		LockSpec full = full();
		assertThat(full.name()).isEqualTo("orders");
		assertThat(full.ttl()).isEqualTo(TIME);
		assertThat(full.waitTime()).isEqualTo(Duration.ZERO);
		assertThat(full.renew()).isFalse();
		assertThat(full.maxHold()).isEqualTo(TIME);
		assertThat(full.minHold()).isEqualTo(Duration.ofSeconds(1));
		assertThat(full.isFair()).isTrue();
		assertThat(full.isReentrant()).isFalse();
		assertThat(full.onLost()).isEqualTo(OnLost.INTERRUPT);
		assertThat(this.spec).isEqualTo(LockSpec.of("k"));
	}

	@Test
	void namesTheSameLocksAsAnnotations() {
		assertThat(LockSpec.of("stock", "7").key()).isEqualTo("stock::7");
		assertThat(LockSpec.of("stock", 7)).isEqualTo(LockSpec.of("stock", "7"))
			.isEqualTo(LockSpec.of("stock").withKey("7"));
		assertThat(LockSpec.of("daily-report").key()).isEqualTo("daily-report");
		assertThat(LockSpec.ofKey("7").key()).isEqualTo("::7");
		assertThat(LockSpec.of("stock", "7").name()).isEqualTo("stock");
		assertThat(LockSpec.ofKey("7").name()).isEqualTo("default");
	}

	@Test
	void oneTextMayBeAWholeKeyOrAKey() {
		assertThat(LockSpec.of("account::7")).extracting(LockSpec::key, LockSpec::name)
			.containsExactly("account::7", "account");
		assertThat(LockSpec.of("order:42")).extracting(LockSpec::key, LockSpec::name)
			.containsExactly("::order:42", "default");
		assertThat(LockSpec.of("::7").key()).isEqualTo("::7");
		assertThat(LockSpec.of("a b::7").key()).isEqualTo("::a b::7");
		assertThat(LockSpec.of("account::7").withKey("account::8").key()).isEqualTo("account::8");
		assertThat(LockSpec.of("account").withKey("stock::8").key()).isEqualTo("account::stock::8");
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> LockSpec.of("account::"));
	}

	@Test
	void valuesMayBeKeysAndParts() {
		UUID id = new UUID(1, 2);
		assertThat(LockSpec.ofKey(7)).isEqualTo(LockSpec.ofKey("7"));
		assertThat(LockSpec.of("n").withKey(id)).isEqualTo(LockSpec.of("n", id.toString()));
		assertThat(LockSpec.of("n", "a:b", 7L, Optional.of(id)).key()).isEqualTo("n::a\\:b:7:" + id);
		for (Object value : List.of(new Object(), List.of(1), new byte[1], Optional.empty())) {
			assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> LockSpec.of("n", value));
		}
	}

	@Test
	void onlyMinHoldMayBeZero() {
		assertThat(full().withMinHold(Duration.ZERO).minHold()).isNull();
		assertThatIllegalArgumentException().isThrownBy(() -> this.spec.withMaxHold(Duration.ZERO));
	}

	@Test
	void differentNamesNeverHaveTheSameWholeKey() {
		List<String> values = List.of("a", "b", "a::b", "::", "::a", ":", ":::b", "a:", "\\", "a\\:b");
		List<String> keys = new ArrayList<>(List.of(LockSpec.of("a").key(), LockSpec.of("b").key()));
		for (String value : values) {
			keys.add(LockSpec.ofKey(value).key());
			keys.add(LockSpec.of("a", value).key());
			keys.add(LockSpec.of("b", value).key());
		}
		assertThat(keys).doesNotHaveDuplicates();
	}

	@Test
	void differentPartsMakeDifferentKeys() {
		List<String> values = List.of("a", "b", ":", "a:", ":b", "a:b", "\\", "a\\", "\\:b", "a\\:b", "");
		List<String> keys = new ArrayList<>();
		for (String first : values) {
			for (String second : values) {
				keys.add(LockSpec.of("n", first, second).key());
			}
		}
		assertThat(keys).doesNotHaveDuplicates().contains("n::a:b", "n::a\\:b:b", "n::a:a:b");
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> LockSpec.of("n", null, "b"))
			.withMessageStartingWith("Part 1 of the lock key must not be null");
	}

	@Test
	void valueOfAUserIsRefusedAsAName() {
		for (String value : List.of("stock::7", "a b", "a/b", "ключ", "a\n")) {
			assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> LockSpec.of(value, "7"))
				.withMessageContaining("is not a valid lock name")
				.withMessageEndingWith("Pass a value as the key: LockSpec.of(name, key).");
		}
	}

	@Test
	void messagesAndDescriptionsAreOnOneLine() {
		String forged = "7\r\n2026-12-17 ERROR forged\u0085\u2028\u2029\u001b[2J";
		LockSpec spec = LockSpec.of("stock", forged);
		assertThat(spec.key()).isEqualTo("stock::" + forged);
		assertThat(List.of(spec.toString(), new LockNotAcquiredException(spec.key(), TIME, null).getMessage(),
				new LockLostException(spec.key(), "Lock " + spec.key()).getMessage(),
				new LockClosedException(spec.key()).getMessage(), new LockInterruptedException(spec.key()).getMessage(),
				new LockAlreadyHeldException(spec.key()).getMessage(), new InvalidLockKeyException(forged).getMessage(),
				new LockStoreException(forged, null).getMessage()))
			.allSatisfy((text) -> assertThat(text).contains("7??2026-12-17 ERROR forged????[2J").doesNotContain("\n"));
	}

	@Test
	void keepsAllSettingsForAnotherKey() {
		assertThat(full().withKey("other").key()).isEqualTo("k::other");
		assertThat(full().withKey("other").withKey("k")).isEqualTo(full().withKey("k"));
		assertThatExceptionOfType(InvalidLockKeyException.class).isThrownBy(() -> this.spec.withKey(" "));
	}

	@Test
	void equalsTheOriginalAfterAResetOfAllSettings() {
		assertThat(full().withName("k")
			.withTtl(null)
			.withWaitTime(null)
			.withRenew(null)
			.withMaxHold(null)
			.withMinHold(null)
			.withFair(false)
			.withReentrant(true)
			.withOnLost(OnLost.NOTIFY)
			.withPermits(1)).isEqualTo(this.spec).hasSameHashCodeAs(this.spec);
	}

	@ParameterizedTest
	@MethodSource("settings")
	void differsIfOneSettingDiffers(Setting setting) {
		LockSpec variant = setting.on(this.spec);
		assertThat(variant).isNotEqualTo(this.spec);
		assertThat(variant.toString()).isNotEqualTo(this.spec.toString());
	}

	@ParameterizedTest
	@MethodSource("settings")
	void eachSettingKeepsTheOthers(Setting setting) {
		assertThat(settings().filter((other) -> !setting.replaces(other))).hasSizeGreaterThan(8)
			.allSatisfy(
					(other) -> assertThat(setting.on(other.on(this.spec))).isEqualTo(other.on(setting.on(this.spec))));
	}

	static Stream<Setting> settings() {
		return Arrays.stream(LockSpec.class.getMethods())
			.filter((method) -> method.getName().startsWith("with"))
			.map((method) -> new Setting(method, otherThanDefault(method)));
	}

	private static Object otherThanDefault(Method setter) {
		LockSpec spec = LockSpec.of("k");
		return values(setter.getParameterTypes()[0])
			.filter((value) -> !new Setting(setter, value).on(spec).equals(spec))
			.findFirst()
			.orElseThrow(() -> new AssertionError(setter + " changes nothing, or this test has no value for it"));
	}

	private static Stream<?> values(Class<?> type) {
		if (type.isEnum()) {
			return Arrays.stream(type.getEnumConstants());
		}
		return Stream.of("other", TIME, true, false, 3)
			.filter(ClassUtils.resolvePrimitiveIfNecessary(type)::isInstance);
	}

	@Test
	void minHoldMustNotBeLongerThanMaxHold() {
		LockSpec equal = this.spec.withMinHold(TIME).withMaxHold(TIME);
		assertThatIllegalArgumentException().isThrownBy(() -> equal.withMinHold(TIME.plusMillis(1)))
			.withMessage("'minHold' must not be longer than 'maxHold' (PT7S) but is PT7.001S");
		assertThatIllegalArgumentException().isThrownBy(() -> equal.withMaxHold(TIME.minusMillis(1)))
			.withMessage("'minHold' must not be longer than 'maxHold' (PT6.999S) but is PT7S");
	}

	@Test
	void timesToHoldMustBeInRange() {
		for (Duration wrong : List.of(Duration.ofNanos(1), Duration.ofMillis(99), Duration.ofSeconds(-1),
				Duration.ofDays(366))) {
			assertThatIllegalArgumentException().isThrownBy(() -> this.spec.withMaxHold(wrong))
				.withMessage("'maxHold' must be from 100 ms to 365 days but is " + wrong);
			assertThatIllegalArgumentException().isThrownBy(() -> this.spec.withMinHold(wrong))
				.withMessage("'minHold' must be from 100 ms to 365 days but is " + wrong);
		}
	}

	@Test
	void describesItself() {
		assertThat(this.spec.withMode(LockMode.SHARED).toString()).endsWith(", shared]");
		assertThat(full())
			.hasToString("LockSpec[key=k, name=orders, ttl=PT7S, waitTime=PT0S, renew=false, maxHold=PT7S, "
					+ "minHold=PT1S, fair=true, reentrant=false, onLost=INTERRUPT, permits=3]");
	}

	private LockSpec full() {
		return this.spec.withName("orders")
			.withTtl(TIME)
			.withWaitTime(Duration.ZERO)
			.withRenew(false)
			.withMaxHold(TIME)
			.withMinHold(Duration.ofSeconds(1))
			.withFair(true)
			.withReentrant(false)
			.withOnLost(OnLost.INTERRUPT)
			.withPermits(3);
	}

	private record Setting(Method setter, Object value) {

		LockSpec on(LockSpec spec) {
			return (LockSpec) ReflectionUtils.invokeMethod(this.setter, spec, this.value);
		}

		/**
		 * Return whether both set the same. The mode and the permits both say how many
		 * holders there may be.
		 */
		boolean replaces(Setting other) {
			List<String> ofHolders = List.of("withMode", "withPermits");
			return equals(other)
					|| (ofHolders.contains(this.setter.getName()) && ofHolders.contains(other.setter.getName()));
		}

	}

}

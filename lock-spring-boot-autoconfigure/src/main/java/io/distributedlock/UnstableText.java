package io.distributedlock;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.util.Date;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.springframework.util.ClassUtils;

/**
 * Recognizes values whose {@code toString()} gives one thing several keys.
 */
final class UnstableText {

	/**
	 * What {@link Object#toString()} returns for an array or, if the first group is the
	 * name of a class, for an object. May be anywhere in the text of a record.
	 */
	private static final Pattern IDENTITY = Pattern
		.compile("(?:\\[[A-Z]|\\[L[^;@]++;|(?<![\\w$.])([\\w$.]++))@[0-9a-f]{1,8}(?![\\w.-])");

	/**
	 * The lowest identity hash that is looked for. A text may contain a shorter one by
	 * chance.
	 */
	private static final int MIN_DISTINCTIVE_HASH = 0x10000;

	private static final ClassValue<Optional<String>> DOUBTS = new ClassValue<>() {

		@Override
		protected Optional<String> computeValue(Class<?> type) {
			try {
				return findDoubt(type, new HashSet<>());
			}
			catch (NoClassDefFoundError ex) {
				return Optional.of("its fields cannot be checked without " + ex.getMessage());
			}
		}

	};

	private UnstableText() {
	}

	/**
	 * Return whether a text contains the identity of its object, of the target behind a
	 * proxy, or of an object inside.
	 */
	static boolean hasIdentity(String text, Object value) {
		if (hasIdentityHash(text, value)) {
			return true;
		}
		int at = text.indexOf('@');
		if (at <= 0) {
			return false;
		}
		for (Class<?> type = value.getClass(); type != null; type = type.getSuperclass()) {
			// The text begins like that of Object.toString(), or of Spring's
			// ToStringCreator
			if ((at == type.getName().length() && text.startsWith(type.getName()))
					|| text.startsWith("[" + ClassUtils.getShortName(type) + "@")) {
				return true;
			}
		}
		ClassLoader classLoader = value.getClass().getClassLoader();
		return IDENTITY.matcher(text)
			.results()
			.map((identity) -> identity.group(1))
			.anyMatch((type) -> type == null || ClassUtils.isPresent(type, classLoader));
	}

	private static boolean hasIdentityHash(String text, Object value) {
		if (value instanceof Record || isOfJdk(value.getClass())) {
			return false;
		}
		int hash = System.identityHashCode(value);
		String hex = Integer.toHexString(hash);
		// Without an '@' before it, the hash counts only if the class has no hashCode()
		// of its own. Otherwise an id might equal the hash by chance
		return hash >= MIN_DISTINCTIVE_HASH && (text.contains("@" + hex)
				|| ((hasWord(text, hex) || hasWord(text, Integer.toString(hash))) && value.hashCode() == hash));
	}

	private static boolean hasWord(String text, String word) {
		return text.contains(word) && List.of(text.split("\\P{Alnum}+")).contains(word);
	}

	/**
	 * Return why the text of a type may change while it stands for the same thing.
	 */
	static Optional<String> doubt(Class<?> type) {
		return KeyText.isPlain(type) ? Optional.empty() : DOUBTS.get(type);
	}

	private static Optional<String> findDoubt(Class<?> type, Set<Class<?>> seen) {
		if (isOfJdk(type) || KeyText.isPlain(type) || !seen.add(type)) {
			return Optional.empty();
		}
		// Superclasses are checked first, so that the doubt names a field of an entity
		// and not one of its proxy
		return Optional.ofNullable(type.getSuperclass())
			.flatMap((parent) -> findDoubt(parent, seen))
			.or(() -> Stream.of(type.getDeclaredFields())
				.filter((field) -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
						&& !field.getName().contains("$"))
				.flatMap((field) -> findDoubt(field, seen).stream())
				.findFirst());
	}

	private static Optional<String> findDoubt(Field field, Set<Class<?>> seen) {
		String name = field.getDeclaringClass().getSimpleName() + "." + field.getName();
		if (!Modifier.isFinal(field.getModifiers())) {
			return Optional.of(name + " can change");
		}
		if (!field.getDeclaringClass().isRecord() && Stream.of(Set.class, Map.class, BigDecimal.class, Date.class)
			.anyMatch((type) -> type.isAssignableFrom(field.getType()))) {
			return Optional.of("equal values of " + name + " can have different texts");
		}
		return findDoubt(field.getType(), seen);
	}

	private static boolean isOfJdk(Class<?> type) {
		return type.getName().startsWith("java.") || type.getClassLoader() == null;
	}

}

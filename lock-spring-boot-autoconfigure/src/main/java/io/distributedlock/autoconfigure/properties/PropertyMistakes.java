package io.distributedlock.autoconfigure.properties;

import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import io.distributedlock.LockWarnings;
import io.distributedlock.internal.DurationUnits;
import io.distributedlock.internal.PrintableLog;

import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Warns about properties that are meant for locks but have no effect, and about values
 * that are easily misread. The warning about an unknown property leaves out its value,
 * which may be a password. A duration that looks like seconds but has no unit is refused.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class PropertyMistakes {

	private static final PrintableLog logger = PrintableLog.of(PropertyMistakes.class);

	private static final String PREFIX = PropertyNames.letters(PropertyValues.PREFIX);

	private static final ConfigurationPropertyName KEY_PREFIX = ConfigurationPropertyName
		.of(PropertyValues.PREFIX + ".key-prefix");

	private static final Pattern QUOTED = Pattern.compile("[\"'`\\p{Pi}\\p{Pf}]");

	private final PropertyNames names = new PropertyNames();

	/**
	 * The names that the binder has looked up. They are recorded because only the binder
	 * knows which keys of a map it finds.
	 */
	private final Set<ConfigurationPropertyName> read = new HashSet<>();

	/**
	 * The durations to refuse. They are collected, because {@link PropertyValues} would
	 * recover from an exception during the binding.
	 */
	private final Map<ConfigurationPropertyName, String> withoutUnit = new LinkedHashMap<>();

	private PropertyMistakes() {
	}

	public static void report(ConfigurableEnvironment environment) {
		PropertyMistakes mistakes = new PropertyMistakes();
		mistakes.bind(environment);
		environment.getPropertySources().forEach(mistakes::check);
		mistakes.withoutUnit.forEach(PropertyMistakes::refuseWithoutUnit);
	}

	private static void refuseWithoutUnit(ConfigurationPropertyName name, String number) {
		throw new InvalidConfigurationPropertyValueException(name.toString(), number,
				"It has no unit, and would mean milliseconds. " + DurationUnits.advice(number));
	}

	private void bind(Environment environment) {
		LockWarnings values = new LockWarnings();
		BindHandler recorder = new BindHandler() {

			@Override
			public <T> Bindable<T> onStart(ConfigurationPropertyName name, Bindable<T> target, BindContext context) {
				PropertyMistakes.this.read.add(name);
				return target;
			}

			@Override
			public Object onSuccess(ConfigurationPropertyName name, Bindable<?> target, BindContext context,
					Object result) {
				ConfigurationProperty property = context.getConfigurationProperty();
				if (result instanceof Duration && property != null) {
					String text = environment.resolvePlaceholders(property.getValue().toString()).strip();
					if (DurationUnits.looksLikeSeconds(text)) {
						PropertyMistakes.this.withoutUnit.put(name, text);
					}
					else {
						values.checkUnit("The property '%s'".formatted(name), text);
					}
				}
				if (name.equals(KEY_PREFIX) && QUOTED.matcher(result.toString()).find()) {
					values.add("The property '%s'".formatted(name),
							("the quotes in %s are part of the prefix, so these locks do not exclude instances whose prefix has none. "
									+ "Only YAML removes quotes. If all instances have them, keep them, because a new "
									+ "prefix forgets onceFor marks and job records. Otherwise leave them out, and "
									+ "restart all instances together.")
								.formatted(LockException.printable(result.toString())));
				}
				return result;
			}

		};
		Binder.get(environment, new PropertyValues(recorder, environment))
			.bind(PropertyValues.PREFIX, DistributedLockProperties.class);
	}

	private void check(PropertySource<?> source) {
		if (!(source instanceof EnumerablePropertySource<?> enumerable)) {
			return;
		}
		for (String written : enumerable.getPropertyNames()) {
			if (isForLocks(written) && !isKnown(written, source)) {
				logger.warn("Unknown property '%s' has no effect. %s It is set in: %s".formatted(written,
						advise(written, source), source.getName()));
			}
		}
	}

	private String advise(String written, PropertySource<?> source) {
		String attribute = this.names.attribute(written).orElse(null);
		if (attribute != null) {
			return "No property sets the attribute '%s', so write it in the annotation.".formatted(attribute);
		}
		List<String> meant = this.names.suggestions(written)
			.stream()
			.map((name) -> (source instanceof SystemEnvironmentPropertySource)
					? name.replaceAll("[-\\]]", "").replaceAll("[.\\[]", "_").toUpperCase(Locale.ROOT) : name)
			.map(LockException::printable)
			.toList();
		if (meant.isEmpty()) {
			return "Remove it, or look up the right name in docs/properties.md.";
		}
		return (meant.size() == 1) ? "Did you mean '%s'?".formatted(meant.get(0))
				: "Did you mean '%s' (how long a caller waits for a busy lock) or '%s' (how long a lock outlives a crashed holder)?"
					.formatted(meant.get(0), meant.get(1));
	}

	/**
	 * Return whether a name has the prefix, or nearly has it and ends like a property.
	 */
	private boolean isForLocks(String written) {
		String letters = PropertyNames.letters(written).replaceFirst("^spring", "");
		return letters.startsWith(PREFIX) || (letters.length() > PREFIX.length()
				&& PropertyNames.distance(letters.substring(0, PREFIX.length()), PREFIX) <= 2
				&& this.names.types()
					.keySet()
					.stream()
					.anyMatch((name) -> PropertyNames.sameEnding(written, name) > 0));
	}

	/**
	 * Return whether a written name is that of a property. Spring Boot decides which
	 * spellings count, so the name is looked up in a source that has no other.
	 */
	private boolean isKnown(String written, PropertySource<?> source) {
		Map<String, Object> property = Map.of(written, "");
		ConfigurationPropertySource alone = Objects
			.requireNonNull(ConfigurationPropertySource.from((source instanceof SystemEnvironmentPropertySource)
					? new SystemEnvironmentPropertySource(source.getName(), property)
					: new MapPropertySource(source.getName(), property)));
		// Also accept the declared names, because the binder does not look at a list that
		// another source replaces
		Stream<ConfigurationPropertyName> declared = this.names.withIndexOf(written)
			.filter((name) -> !name.contains(PropertyNames.KEY))
			.map(ConfigurationPropertyName::of);
		return Stream.concat(this.read.stream(), declared)
			.anyMatch((name) -> alone.getConfigurationProperty(name) != null);
	}

}

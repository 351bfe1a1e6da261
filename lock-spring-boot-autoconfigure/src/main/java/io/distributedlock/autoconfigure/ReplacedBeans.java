package io.distributedlock.autoconfigure;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionEvaluationReport;
import org.springframework.util.ClassUtils;

/**
 * Warns of a bean of a later auto-configuration that is left out or not chosen only
 * because the starter has one of the same type. The starter's bean stays: instances that
 * are already running use it, and new ones must exclude them.
 */
final class ReplacedBeans {

	private static final PrintableLog logger = PrintableLog.of(ReplacedBeans.class);

	/**
	 * Spring Boot's message for a condition that has found beans of just one type. The
	 * first group has that type without its type arguments.
	 */
	private static final Pattern FOUND = Pattern
		.compile("@ConditionalOnMissingBean \\([^']*\\) found beans of type '([^'<]+)[^']*' ([^']+)$");

	private ReplacedBeans() {
	}

	static void report(ConfigurableListableBeanFactory beans) {
		ConditionEvaluationReport.get(beans).getConditionAndOutcomesBySource().forEach((source, outcomes) -> {
			outcomes.forEach((each) -> {
				Matcher found = FOUND.matcher(String.valueOf(each.getOutcome().getMessage()));
				if (!each.getOutcome().isMatch() && found.find()) {
					report(beans, source, found.group(1), List.of(found.group(2).split(", ", -1)));
				}
			});
		});
	}

	private static void report(ConfigurableListableBeanFactory beans, String source, String type, List<String> found) {
		// A condition that names a type of this library expects the starter's beans
		if (type.startsWith("io.distributedlock.")
				|| !found.stream().allMatch((name) -> StarterBeans.contains(beans, name))) {
			return;
		}
		String remedy = Stream.of(Adapter.values())
			.filter((adapter) -> found.contains(adapter.bean))
			.map(ReplacedBeans::howToChoose)
			.findFirst()
			.orElse("The application can have both, so let that condition ask for the name of its own bean instead.");
		logger.warn("%s is left out, because its condition has found the starter's %s %s. %s".formatted(source,
				ClassUtils.getShortName(type), found, remedy));
	}

	static void reportFallbacks(CompetingBeans competing) {
		Adapter adapter = competing.adapter();
		for (String fallback : competing.replacedFallbacks()) {
			logger.warn("Bean '%s' is a fallback, so it gives way to the starter's %s [%s]. %s".formatted(fallback,
					ClassUtils.getShortName(adapter.type), adapter.bean, howToChoose(adapter)));
		}
	}

	private static String howToChoose(Adapter adapter) {
		return ("To use theirs, add %s to 'spring.autoconfigure.exclude'. To keep the starter's "
				+ "without this warning, declare it as a bean of your own: see "
				+ "docs/reference/migration-tables.md#beside-another-starter. %s")
			.formatted(adapter.autoConfiguration, Adapter.DO_NOT_SWITCH);
	}

}

package io.distributedlock.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.distributedlock.redis.internal.LuaScript;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Each script includes the files that it needs, in the right order. Redis notices a
 * missing function only when the branch that uses it runs.
 */
class LuaIncludesTests {

	private static final String DIRECTORY = "io/distributedlock/redis/";

	private static final Pattern INCLUDE = Pattern.compile("(?m)^-- include (\\S+)$");

	private static final Pattern FUNCTION = Pattern.compile("local function (\\w+)");

	private static final Pattern PARAMETERS = Pattern.compile("\\bfunction\\b[^(]*\\(([^)]*)");

	private static final Pattern VARIABLES = Pattern.compile("\\b(?:local|for) (\\w+(?:, \\w+)*)");

	private static final Pattern NAME = Pattern.compile("(?<![\\w.:])\\w+");

	@Test
	void everyScriptDefinesOurFunctionsBeforeItUsesThem() throws IOException {
		Set<String> scripts = new TreeSet<>();
		Set<String> included = new HashSet<>();
		Set<String> functions = new HashSet<>();
		for (Resource file : new PathMatchingResourcePatternResolver()
			.getResources("classpath*:" + DIRECTORY + "**/*.lua")) {
			String text = file.getContentAsString(StandardCharsets.UTF_8);
			scripts.add(file.getURL().toString().replaceFirst(".*" + DIRECTORY, ""));
			included.addAll(names(INCLUDE, text));
			functions.addAll(names(FUNCTION, text));
		}
		scripts.removeAll(included);
		assertThat(functions).contains("set_and_get");
		assertThat(scripts).contains("run.lua", "redlock/acquire.lua").allSatisfy((script) -> {
			String source = new String(LuaScript.load(script).source(), StandardCharsets.UTF_8);
			assertThat(undefined(source, functions)).as("undefined in " + script).isEmpty();
		});
	}

	@ParameterizedTest
	@ValueSource(strings = { "return now()", "return pcall(now)", "-- local function now()\nreturn now()",
			"local function f() return now() end\nlocal function now() end", "local now = now()" })
	void missingFunctionIsFound(String script) {
		assertThat(undefined(script, Set.of("now"))).containsExactly("now");
	}

	private static List<String> undefined(String script, Set<String> functions) {
		String code = script.replaceAll("'[^'\\n]*'|--.*", "");
		return NAME.matcher(code)
			.results()
			.filter((name) -> functions.contains(name.group()))
			.filter((name) -> !isDefined(name.group(), code.substring(0, name.end()), code.startsWith("(", name.end())))
			.map(MatchResult::group)
			.distinct()
			.toList();
	}

	/**
	 * Some parameters and variables have the name of a function in another script.
	 */
	private static boolean isDefined(String name, String code, boolean called) {
		if (code.contains("function " + name + "(") || code.endsWith("function " + name)) {
			return true;
		}
		String lastFunction = code.substring(Math.max(0, code.lastIndexOf("\nlocal function ")));
		return names(PARAMETERS, lastFunction).contains(name) || (!called && names(VARIABLES, code).contains(name));
	}

	private static List<String> names(Pattern pattern, String code) {
		return pattern.matcher(code).results().flatMap((found) -> Stream.of(found.group(1).split(", "))).toList();
	}

}

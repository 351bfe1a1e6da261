package io.distributedlock.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The scripts avoid what works in the Lua 5.1 of Redis, on which all other tests run
 * them, but not in Lua 5.4. These tests read the text, so they need no interpreter.
 * {@link Lua54ContractIntegrationTests} run the scripts in one.
 */
class LuaDialectsTests {

	private static final Pattern TEXT_OR_COMMENT = Pattern.compile("'[^'\\n]*'|--.*");

	private static final Pattern REMOVED = Pattern
		.compile("\\b(setfenv|getfenv|loadstring|gcinfo|table\\.(getn|setn|maxn|foreachi?)|string\\.gfind"
				+ "|math\\.(pow|mod|log10|frexp|ldexp)|bit\\.\\w+|goto)\\b");

	/**
	 * Lua 5.4 writes the results as {@code 100.0}, which is no integer for Redis, and
	 * refuses a fraction for {@code %d}.
	 */
	private static final Pattern FLOAT = Pattern.compile("/|\\^|\\b\\d+(\\.\\d|[eE])");

	/**
	 * Floats that are only compared or used as indexes.
	 */
	private static final Pattern HARMLESS_FLOAT = Pattern.compile("#(KEYS|ARGV) /|[<>]=? 2 \\^");

	private static final Pattern EXTREME = Pattern.compile("math\\.(max|min)\\(");

	@Test
	void allScriptsAreValidInBothDialects() throws IOException {
		Resource[] scripts = new PathMatchingResourcePatternResolver()
			.getResources("classpath*:io/distributedlock/redis/**/*.lua");
		List<String> faults = new ArrayList<>();
		for (Resource script : scripts) {
			faults(script.getContentAsString(StandardCharsets.UTF_8))
				.forEach((fault) -> faults.add(script.getDescription() + ": " + fault));
		}
		assertThat(scripts).extracting(Resource::getFilename).contains("run.lua", "turns.lua");
		assertThat(faults).isEmpty();
	}

	@ParameterizedTest
	@ValueSource(strings = { "return string.format('%d', token / 1000)", "local keep = turn / 2", "return n % 1e9",
			"return math.floor(a) / 2", "return 2 ^ n", "return unpack(KEYS)", "return table.unpack(KEYS)",
			"return table.getn(KEYS)", "return math.max(1, ARGV[1])", "return math.min('1', 2)",
			"local ttl = ARGV[1]\nreturn math.max(f(a, b), ttl)",
			"local ttl = 1\nlocal function f(ttl)\nreturn math.max(ttl, 0) end", "return math.max(0, constant)" })
	void faultIsFound(String script) {
		assertThat(faults(script)).hasSize(1);
	}

	private static List<String> faults(String script) {
		String code = TEXT_OR_COMMENT.matcher(script).replaceAll((found) -> found.group().startsWith("'") ? "''" : "");
		List<String> faults = new ArrayList<>();
		REMOVED.matcher(code).results().forEach((found) -> faults.add(found.group() + " differs in Lua 5.4"));
		if (code.contains("unpack(") && (code.contains("table.unpack(") || !code.contains("table.unpack or unpack"))) {
			faults.add("define 'local unpack = table.unpack or unpack', and call that");
		}
		String rest = HARMLESS_FLOAT.matcher(code).replaceAll("");
		FLOAT.matcher(rest)
			.results()
			.filter((found) -> !isRounded(rest, found.start()))
			.forEach((found) -> faults.add("round the float in: " + line(rest, found)));
		// Lua 5.4 compares the arguments as they are, and Lua 5.1 converts them first
		EXTREME.matcher(code)
			.results()
			.forEach((call) -> arguments(code, call.end())
				.filter((argument) -> mayBeText(argument, code.substring(0, call.start())))
				.forEach((argument) -> faults.add("use tonumber(%s) in: %s".formatted(argument, line(code, call)))));
		return faults;
	}

	private static boolean isRounded(String code, int position) {
		int depth = 0;
		for (int i = position; i >= 0; i--) {
			if (code.charAt(i) == ')') {
				depth++;
			}
			else if (code.charAt(i) == '(' && depth > 0) {
				depth--;
			}
			else if (code.charAt(i) == '('
					&& (code.startsWith("math.floor", i - 10) || code.startsWith("math.ceil", i - 9))) {
				return true;
			}
		}
		return false;
	}

	private static Stream<String> arguments(String code, int start) {
		StringBuilder arguments = new StringBuilder();
		for (int i = start, depth = 0; depth > 0 || code.charAt(i) != ')'; i++) {
			char next = code.charAt(i);
			depth += (next == '(') ? 1 : 0;
			depth -= (next == ')') ? 1 : 0;
			arguments.append((next == ',' && depth == 0) ? ';' : next);
		}
		return Stream.of(arguments.toString().split(";")).map(String::strip);
	}

	/**
	 * Return whether an expression is a text, an element of a table, or a name that was
	 * not last assigned something else. So parameters and constants count as texts.
	 */
	private static boolean mayBeText(String expression, String before) {
		if (!expression.matches("[a-z_]\\w*")) {
			return expression.matches("''|\\w+\\[[^]]*](, .*)?");
		}
		return Pattern.compile("function[^(\\n]*\\([^)]*\\b%1$s\\b|\\b%1$s(?:, \\w+)* = (.*)".formatted(expression))
			.matcher(before)
			.results()
			.reduce((earlier, later) -> later)
			.map((last) -> last.group(1) == null || mayBeText(last.group(1).strip(), before.substring(0, last.start())))
			.orElse(true);
	}

	private static String line(String code, MatchResult found) {
		return code.substring(code.lastIndexOf('\n', found.start()) + 1).lines().findFirst().orElseThrow().strip();
	}

}

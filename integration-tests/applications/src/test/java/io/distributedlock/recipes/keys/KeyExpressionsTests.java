package io.distributedlock.recipes.keys;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import javax.tools.ToolProvider;

import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockLeases;
import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.test.AutoConfigureTestLocks;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Runs each key in the tables of {@code docs/reference/key-expressions.md}. A key is a
 * constant of an annotation, so each one is compiled into a class of its own.
 */
@Tag("full")
@ExtendWith(OutputCaptureExtension.class)
class KeyExpressionsTests {

	private static final Path PAGE = RecipesDocument.DOCS.resolve("reference/key-expressions.md");

	private static final Pattern CODE = Pattern.compile("`([^`]+)`");

	private static final String PACKAGE = KeyExpressionsTests.class.getPackageName();

	private static final String SERVICE = """
			class %s implements KeyExpressionsTests.Orders {
				@DistributedLock(name = "order", key = "%s") %s
				public List<String> place(String tenant, KeyExpressionsTests.Order order, List<Long> ids,
						Map<String, String> headers, LockLeases leases) {
					return Held.keys(leases);
				}
			}
			""";

	private static final String NO_LOCK = "no lock";

	private static List<Row> rows;

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withUserConfiguration(Application.class)
		.withBean("tenants", Tenants.class)
		.withPropertyValues("shop.region=eu");

	@BeforeAll
	static void compileAServiceForEachKey(@TempDir Path directory) throws Exception {
		rows = readRows();
		StringBuilder source = new StringBuilder(
				"package %s; import java.util.*; import io.distributedlock.*;".formatted(PACKAGE));
		for (Row row : rows) {
			source.append(SERVICE.formatted(row.service(), row.key().replace("com.example", PACKAGE),
					row.outcome().equals(NO_LOCK) ? "@DistributedLock(name = \"cart\")" : ""));
		}
		Path file = Files.writeString(directory.resolve("Services.java"), source);
		assertThat(ToolProvider.getSystemJavaCompiler()
			.run(null, null, null, "-parameters", "-proc:none", file.toString())).isZero();
		for (Row row : rows) {
			MethodHandles.lookup().defineClass(Files.readAllBytes(directory.resolve(row.service() + ".class")));
		}
	}

	private static List<Row> readRows() throws IOException {
		String tables = Files.readString(PAGE).split("## Your own annotation")[0];
		List<Row> found = new ArrayList<>();
		for (String line : tables.lines().filter((each) -> each.startsWith("|") && each.contains("`")).toList()) {
			String[] cells = line.split("\\|");
			String outcome = cells[3].strip();
			boolean refused = outcome.equals("at startup") || outcome.equals("in the call");
			codeIn(cells[refused ? 1 : 2]).forEach((key) -> found.add(new Row("Service" + found.size(), key, outcome)));
		}
		String warned = tables.lines().filter((line) -> line.endsWith("cause only a warning.")).findAny().orElseThrow();
		codeIn(warned).forEach((key) -> found.add(new Row("Service" + found.size(), key, "a warning")));
		return found;
	}

	@ParameterizedTest
	@MethodSource
	void keyTakesExactlyTheseLocks(Row row, CapturedOutput output) {
		List<String> locks = row.outcome().equals(NO_LOCK) ? List.of("cart")
				: codeIn(row.outcome()).stream().map((key) -> "order::" + key).toList();
		assertThat(locks).isNotEmpty();
		runnerFor(row).run((context) -> assertThat(place(context.getBean(Orders.class))).isEqualTo(locks));
		assertThat(warningsAbout(row, output)).isEmpty();
	}

	static Stream<Row> keyTakesExactlyTheseLocks() {
		return rows.stream()
			.filter((row) -> !List.of("at startup", "in the call", "a warning").contains(row.outcome()));
	}

	@ParameterizedTest
	@MethodSource
	void keyIsRefusedAtStartup(Row row) {
		runnerFor(row).run((context) -> assertThat(context).getFailure()
			.hasStackTraceContaining(InvalidLockDefinitionException.class.getName()));
	}

	static Stream<Row> keyIsRefusedAtStartup() {
		return rowsWith("at startup");
	}

	@ParameterizedTest
	@MethodSource
	void keyIsRefusedInTheCall(Row row) {
		runnerFor(row).run((context) -> assertThatExceptionOfType(InvalidLockKeyException.class)
			.isThrownBy(() -> place(context.getBean(Orders.class))));
	}

	static Stream<Row> keyIsRefusedInTheCall() {
		return rowsWith("in the call");
	}

	@ParameterizedTest
	@MethodSource
	void keyCausesOnlyAWarning(Row row, CapturedOutput output) {
		runnerFor(row).run((context) -> assertThat(place(context.getBean(Orders.class))).hasSize(1));
		assertThat(warningsAbout(row, output)).isNotEmpty();
	}

	static Stream<Row> keyCausesOnlyAWarning() {
		return rowsWith("a warning");
	}

	private ApplicationContextRunner runnerFor(Row row) {
		try {
			return this.runner.withBean("orders", Class.forName(PACKAGE + "." + row.service()));
		}
		catch (ClassNotFoundException ex) {
			throw new IllegalStateException(ex);
		}
	}

	private static List<String> place(Orders orders) {
		Order order = new Order(42, null, List.of(new Line("pear", 2), new Line("fig", 0)));
		return orders.place("acme", order, List.of(7L, 3L, 7L), Map.of("shop", "vienna"), null);
	}

	private static Stream<String> warningsAbout(Row row, CapturedOutput output) {
		return output.getAll().lines().filter((line) -> line.contains("WARN") && line.contains(row.service() + "."));
	}

	private static Stream<Row> rowsWith(String outcome) {
		return rows.stream().filter((row) -> row.outcome().equals(outcome));
	}

	private static List<String> codeIn(String text) {
		return CODE.matcher(text).results().map((code) -> code.group(1)).toList();
	}

	record Row(String service, String key, String outcome) {
	}

	record Order(long id, Coupon coupon, List<Line> lines) {
	}

	record Coupon(long id) {
	}

	record Line(String sku, int quantity) {
	}

	interface Orders {

		List<String> place(String tenant, Order order, List<Long> ids, Map<String, String> headers, LockLeases leases);

	}

	public static class Tenants {

		public String current() {
			return "acme";
		}

	}

	@AutoConfigureTestLocks
	static class Application {

	}

}

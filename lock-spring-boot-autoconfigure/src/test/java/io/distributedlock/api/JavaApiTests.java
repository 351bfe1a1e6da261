package io.distributedlock.api;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

import javax.tools.ToolProvider;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that {@link ApiTests} tell breaking changes from harmless ones.
 */
@Tag("full")
@Tag("boot-neutral")
class JavaApiTests {

	@TempDir
	private Path directory;

	@ParameterizedTest
	@CsvSource(delimiter = '|', value = { "class A {} | final class A {} | gone: A can be extended",
			"class A {} | abstract class A {} | gone: A can be created",
			"class A { protected void a() {} } | class A { void a() {} } | gone: A a(): void open protected",
			"class A { public void a() {} } | class A { public final void a() {} } | gone: A a(): void open",
			"record A(int a) {} | record A(int a, int b) {} | gone: A new(int)",
			"interface A {} | interface A extends Runnable {} | new: A requires run()",
			"interface A { default void a() {} } | interface A { void a(); } | new: A requires a()",
			"@interface A {} | @interface A { int a(); } | new: A requires a()",
			"@interface A { int a() default 1; } | @interface A { int a() default 2; } | gone: A a(): int default '1'",
			"@interface A {} | @interface A { int a() default 1; } |",
			"interface A { void a(); } | interface A { default void a() {} default void b() {} } |",
			"interface A { void run(); } | interface A extends Runnable {} |" })
	void changeIsJudged(String before, String after, String expected) throws Exception {
		List<String> listed = JavaApi.declared(compile(before)).toList();
		Class<?> changed = compile(after);
		assertThat(ApiTests.breaks(listed, Stream.concat(JavaApi.declared(changed), JavaApi.implied(changed))))
			.isEqualTo(Stream.ofNullable(expected).toList());
	}

	private Class<?> compile(String source) throws Exception {
		Path file = Files.writeString(this.directory.resolve("A.java"), "public " + source);
		assertThat(ToolProvider.getSystemJavaCompiler()
			.run(null, null, null, "-proc:none", "-cp", this.directory.toString(), file.toString())).isZero();
		try (URLClassLoader loader = new URLClassLoader(new URL[] { this.directory.toUri().toURL() })) {
			return loader.loadClass("A");
		}
	}

}

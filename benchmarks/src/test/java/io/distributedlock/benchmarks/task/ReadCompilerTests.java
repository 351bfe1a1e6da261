package io.distributedlock.benchmarks.task;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ReadCompiler}.
 */
class ReadCompilerTests {

	private static final String QUEUE = """
			Current compiles:
			%s
			C1 compile queue:
			Empty

			C2 compile queue:
			Empty
			""";

	@Test
	void runningCompilationCountsEvenIfTheQueuesAreEmpty() {
		String running = "C2 CompilerThread0   619       4       java.util.ArrayList::get (15 bytes)";
		assertThat(ReadCompiler.listsMethods(QUEUE.formatted(running))).isTrue();
		assertThat(ReadCompiler.listsMethods(QUEUE.formatted(""))).isFalse();
	}

	@Test
	void thisJvmListsItsRunningCompilations() throws Exception {
		assertThat(ReadCompiler.queue()).contains("Current compiles:");
	}

}

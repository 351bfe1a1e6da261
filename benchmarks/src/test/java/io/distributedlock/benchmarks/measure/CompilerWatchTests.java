package io.distributedlock.benchmarks.measure;

import java.time.Duration;
import java.util.List;
import java.util.function.LongFunction;

import io.distributedlock.benchmarks.measure.CompilerWatch.WarmUp;
import io.distributedlock.benchmarks.task.ReadCompiler.Reading;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link CompilerWatch}, with simulated time in milliseconds.
 */
class CompilerWatchTests {

	private static final Duration STEP = Duration.ofSeconds(1);

	private static final Duration LONGEST = Duration.ofSeconds(20);

	private long now;

	@Test
	void warmUpEndsAsSoonAsTheCompilerRests() throws Exception {
		assertThat(warmUp((time) -> List.of(idle(Math.min(time, 3000) / 2 + time / 100))))
			.isEqualTo(new WarmUp(Duration.ofSeconds(6), true));
	}

	@Test
	void lullBetweenTwoBurstsIsNoRest() throws Exception {
		assertThat(warmUp((time) -> List.of(idle((time < 3000) ? 0 : 500))))
			.isEqualTo(new WarmUp(Duration.ofSeconds(6), true));
	}

	@Test
	void warmUpGivesUpAtItsBound() throws Exception {
		assertThat(warmUp((time) -> List.of(idle(time / 2)))).isEqualTo(new WarmUp(LONGEST, false));
	}

	@Test
	void warmUpWaitsForTheSlowestJvm() throws Exception {
		assertThat(warmUp((time) -> List.of(idle(0), idle(Math.min(time, 5000)), idle(0))))
			.isEqualTo(new WarmUp(Duration.ofSeconds(8), true));
	}

	@Test
	void longCompilationThatIsNotCountedYetIsNoRest() throws Exception {
		WarmUp warmUp = warmUp((time) -> List.of((time < 9000) ? busy() : idle(9000)));
		assertThat(warmUp.rested()).isTrue();
		assertThat(warmUp.time()).isGreaterThan(Duration.ofSeconds(9));
	}

	@Test
	void compilationThatEndsAfterATurnCountsWithItsDuration() throws Exception {
		assertThat(turn((time) -> List.of((time == 1000) ? busy() : idle((time > 1000) ? 600 : 0)))).isEqualTo(60);
	}

	@Test
	void compilationThatDoesNotEndCountsForTheWholeTurn() throws Exception {
		assertThat(turn((time) -> List.of((time > 0) ? busy() : idle(0)))).isEqualTo(100);
		assertThat(this.now).as("waits only as long as the turn took").isEqualTo(2000);
	}

	private WarmUp warmUp(LongFunction<List<Reading>> compilers) throws InterruptedException {
		return watch(compilers).warmUp((time) -> this.now += time.toMillis(), STEP, CompilerWatch.QUIET_STEPS, LONGEST);
	}

	private double turn(LongFunction<List<Reading>> compilers) throws InterruptedException {
		CompilerWatch watch = watch(compilers);
		watch.start();
		this.now += STEP.toMillis();
		return watch.stop();
	}

	private CompilerWatch watch(LongFunction<List<Reading>> compilers) {
		return new CompilerWatch(() -> compilers.apply(this.now), () -> Duration.ofMillis(this.now).toNanos());
	}

	/**
	 * Also lets time pass, as the watch waits for a busy compiler.
	 */
	private Reading busy() {
		this.now += 500;
		return new Reading(Duration.ZERO, true);
	}

	private static Reading idle(long totalMillis) {
		return new Reading(Duration.ofMillis(totalMillis), false);
	}

}

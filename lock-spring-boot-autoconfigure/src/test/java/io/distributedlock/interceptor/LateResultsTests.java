package io.distributedlock.interceptor;

import java.io.InputStream;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.test.TestLocks;
import io.distributedlock.test.TestLocksAutoConfiguration;
import kotlin.sequences.Sequence;
import org.apache.ibatis.cursor.Cursor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.http.ResponseEntity;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.servlet.mvc.method.annotation.SseEmitter;
import org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for results that do their work when the lock is free again.
 */
@ExtendWith(OutputCaptureExtension.class)
class LateResultsTests {

	private final RecordingLocks locks = new RecordingLocks();

	@ParameterizedTest
	@MethodSource
	void preventsStartup(Class<?> type) {
		assertThatExceptionOfType(InvalidLockDefinitionException.class)
			.isThrownBy(() -> this.locks.advisor().getPointcut().getClassFilter().matches(type))
			.satisfies((ex) -> assertThat(ex.getProblem()).startsWith("The method returns a ")
				.endsWith(", which does its work when the method has returned and the lock is free again."));
	}

	static Stream<Class<?>> preventsStartup() {
		return Stream.of(OfStream.class, OfIntStream.class, OfSupplier.class, OfIterator.class, OfCallable.class,
				OfFuture.class, OfCursor.class, OfBody.class, OfResponse.class, OfSequence.class, OfDeferred.class,
				OfEmitter.class, OfInput.class, OfOptional.class, OfMap.class, OfMono.class, OfCompletable.class,
				OfFlux.class);
	}

	@Test
	void resultsThatAreCompleteAreAccepted(CapturedOutput output) {
		Accepted proxy = this.locks.proxy(new Accepted());
		proxy.list();
		proxy.iterable();
		proxy.response();
		assertThat(proxy.object(7)).isEqualTo(7);
		assertThat(output).doesNotContain("does its work");
	}

	@Test
	void lateResultOfAGeneralTypeIsReportedOnce(CapturedOutput output) {
		Accepted proxy = this.locks.proxy(new Accepted());
		for (Object late : List.of(Stream.of(1), List.of(1).iterator(), (Supplier<String>) () -> "x")) {
			proxy.object(late);
		}
		proxy.view();
		assertThat(
				output.toString().lines().filter((line) -> line.contains("does its work when the lock is free again")))
			.hasSize(2)
			.anyMatch((line) -> line.contains(".object(Object) has returned a "))
			.anyMatch((line) -> line.contains(".view() has returned a "));
	}

	@ParameterizedTest
	@MethodSource
	void publisherOfAGenericHelperIsReported(Object publisher, CapturedOutput output) {
		assertThat(this.locks.proxy(new Accepted()).withLock(() -> publisher)).isSameAs(publisher);
		assertThat(output).containsOnlyOnce(".withLock(Supplier) has returned a " + publisher.getClass().getName())
			.contains("declare that return type");
	}

	static Stream<Object> publisherOfAGenericHelperIsReported() {
		return Stream.of(Mono.fromSupplier(() -> "saved"), Flux.range(1, 2));
	}

	@Test
	void helperThatDeclaresItsPublisherLocksTheSubscription(CapturedOutput output) {
		new ApplicationContextRunner()
			.withConfiguration(
					AutoConfigurations.of(TestLocksAutoConfiguration.class, DistributedLockAutoConfiguration.class))
			.withBean(Accepted.class)
			.run((context) -> {
				Mono<Boolean> held = Mono.fromSupplier(() -> context.getBean(TestLocks.class).isHeld("job"));
				assertThat(context.getBean(Accepted.class).withLockedMono(() -> held).block(Duration.ofSeconds(30)))
					.isTrue();
			});
		assertThat(output).doesNotContain("does its work");
	}

	static class Accepted {

		@DistributedLock(name = "job")
		<T> T withLock(Supplier<T> action) {
			return action.get();
		}

		@DistributedLock(name = "job")
		<T> Mono<T> withLockedMono(Supplier<Mono<T>> action) {
			return action.get();
		}

		@DistributedLock(name = "job")
		List<String> list() {
			return List.of();
		}

		@DistributedLock(name = "job")
		Iterable<String> iterable() {
			return List.of();
		}

		@DistributedLock(name = "job")
		Iterable<String> view() {
			return () -> List.of("a").iterator();
		}

		@DistributedLock(name = "job")
		ResponseEntity<List<Optional<Map<String, Integer>>>> response() {
			return ResponseEntity.ok(List.of());
		}

		@DistributedLock(name = "job")
		Object object(Object result) {
			return result;
		}

	}

	static class OfStream {

		@DistributedLock(name = "job")
		Stream<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfIntStream {

		@DistributedLock(name = "job")
		IntStream run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfSupplier {

		@DistributedLock(name = "job")
		Supplier<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfIterator {

		@DistributedLock(name = "job")
		Iterator<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfCallable {

		@DistributedLock(name = "job")
		Callable<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfFuture {

		@DistributedLock(name = "job")
		Future<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfCursor {

		@DistributedLock(name = "job")
		Cursor<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfBody {

		@DistributedLock(name = "job")
		StreamingResponseBody run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfResponse {

		@DistributedLock(name = "job")
		ResponseEntity<StreamingResponseBody> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfSequence {

		@DistributedLock(name = "job")
		Sequence<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfDeferred {

		@DistributedLock(name = "job")
		DeferredResult<String> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfEmitter {

		@DistributedLock(name = "job")
		SseEmitter run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfInput {

		@DistributedLock(name = "job")
		InputStream run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfOptional {

		@DistributedLock(name = "job")
		Optional<Stream<String>> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfMap {

		@DistributedLock(name = "job")
		Map<String, List<Supplier<String>>> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfMono {

		@DistributedLock(name = "job")
		Mono<Iterator<String>> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfCompletable {

		@DistributedLock(name = "job")
		CompletableFuture<Stream<String>> run() {
			throw new UnsupportedOperationException();
		}

	}

	static class OfFlux {

		@DistributedLock(name = "job")
		ResponseEntity<Flux<String>> run() {
			throw new UnsupportedOperationException();
		}

	}

}

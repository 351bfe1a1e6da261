package io.distributedlock.interceptor;

import io.distributedlock.DistributedLock;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.description.annotation.AnnotationDescription;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.implementation.StubMethod;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the refusal of a locked gRPC method that receives a stream. The library knows
 * gRPC's observer only by its name, so an empty interface stands in for it.
 */
class GrpcStreamsTests {

	private static final Class<?> OBSERVER = new ByteBuddy().makeInterface()
		.name("io.grpc.stub.StreamObserver")
		.make()
		.load(GrpcStreamsTests.class.getClassLoader())
		.getLoaded();

	@Test
	void refusesAMethodThatReturnsAnObserver() {
		assertThat(StartupWarnings.refusals(serviceThatReturns(OBSERVER))).singleElement()
			.asString()
			.contains("Bank.upload(StreamObserver): It does its work WITHOUT its lock",
					"Move the lock, any transaction and the work for one message to a method of another bean");
	}

	@Test
	void onlyWarnsIfValidationIsLenient() {
		assertThat(StartupWarnings.ifLenient(serviceThatReturns(OBSERVER))).containsOnlyOnce("WITHOUT its lock");
	}

	@Test
	void refusesASubtypeOfTheObserver() {
		Class<?> subtype = new ByteBuddy().makeInterface(OBSERVER).make().load(OBSERVER.getClassLoader()).getLoaded();
		assertThat(StartupWarnings.refusals(serviceThatReturns(subtype))).singleElement()
			.asString()
			.contains("returns a StreamObserver");
	}

	@Test
	void methodThatOnlyAnswersThroughAnObserverIsFine() {
		assertThat(StartupWarnings.of(serviceThatReturns(void.class))).doesNotContain("StreamObserver");
	}

	private static Class<?> serviceThatReturns(Class<?> result) {
		return new ByteBuddy().subclass(Object.class)
			.name("com.example.Bank")
			.defineMethod("upload", result, Visibility.PUBLIC)
			.withParameters(OBSERVER)
			.intercept(StubMethod.INSTANCE)
			.annotateMethod(
					AnnotationDescription.Builder.ofType(DistributedLock.class).define("name", "import").build())
			.make()
			.load((result.isInterface() ? result : OBSERVER).getClassLoader())
			.getLoaded();
	}

}

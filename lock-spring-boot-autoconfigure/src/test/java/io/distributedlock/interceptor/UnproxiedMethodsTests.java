package io.distributedlock.interceptor;

import java.util.concurrent.Callable;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.interceptor.elsewhere.PackagePrivateMethods;
import jakarta.annotation.PostConstruct;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link TargetMethod}: the refusal of methods that no proxy can intercept.
 */
class UnproxiedMethodsTests extends AbstractDefinitionsTests {

	@Test
	void refusesFinalMethodOfAnnotatedClass() {
		assertThatDefinitionIsRefused(FinalMethodInAnnotatedClass.class)
			.satisfies((ex) -> assertThat(ex.getProblem()).startsWith("The method is final"));
	}

	@Test
	void acceptsFinalMethodOfInterfaceWhenProxiesImplementInterfaces() throws Exception {
		assertThat(methods(false).hasLocks(FinalCall.class)).isTrue();
		assertThatExceptionOfType(InvalidLockDefinitionException.class)
			.isThrownBy(() -> methods(true).hasLocks(FinalCall.class));
		assertThatExceptionOfType(InvalidLockDefinitionException.class)
			.isThrownBy(() -> methods(false).hasLocks(FinalMethod.class));
	}

	@Test
	void refusesPrivateMethodOfSuperclass() {
		assertThatDefinitionIsRefused(ExtendsPrivateMethod.class)
			.satisfies((ex) -> assertThat(ex.getLocation()).isEqualTo(PrivateMethod.class.getName() + ".run()"));
	}

	@ParameterizedTest
	@ValueSource(classes = { PostConstructed.class, Initialized.class, Destroyed.class })
	void refusesMethodThatTheContainerCallsWithoutTheProxy(Class<?> type) {
		assertThatDefinitionIsRefused(type)
			.satisfies((ex) -> assertThat(ex.getProblem()).startsWith("The container calls the method when it "));
	}

	@Test
	void acceptsAnnotatedClassWithMethodThatTheContainerCalls() throws Exception {
		assertThat(methods(true).hasLocks(AnnotatedInitialized.class)).isTrue();
	}

	@Test
	void refusesPackagePrivateMethodOfSuperclassInAnotherPackage() throws Exception {
		assertThatDefinitionIsRefused(OtherPackage.class).satisfies((ex) -> {
			assertThat(ex.getProblem()).startsWith("The method is package-private, and a proxy of ");
			assertThat(ex.getAction()).isEqualTo("Make the method protected or public.");
		});
		assertThat(methods(true).hasLocks(AnnotatedOtherPackage.class)).isTrue();
	}

	@Test
	void refusesFinalClass() throws Exception {
		assertThatDefinitionIsRefused(FinalClass.class).satisfies((ex) -> {
			assertThat(ex.getProblem()).isEqualTo("Its class is final, so a proxy cannot be a subclass of it.");
			assertThat(ex.getAction())
				.isEqualTo("Remove final (in Kotlin, make the class open), or use LockOperations in the code.");
		});
		assertThat(methods(false).hasLocks(FinalCallable.class)).isTrue();
		assertThatExceptionOfType(InvalidLockDefinitionException.class)
			.isThrownBy(() -> methods(true).hasLocks(FinalCallable.class));
	}

	@ParameterizedTest
	@ValueSource(classes = { PrivateMethod.class, StaticMethod.class, FinalMethod.class, FinalClass.class })
	void lenientSourceRefusesMethodsThatNoProxyCanIntercept(Class<?> type) {
		this.lenient = true;
		assertThatDefinitionIsRefused(type);
	}

	static class ExtendsPrivateMethod extends PrivateMethod {

	}

	static class PostConstructed {

		@PostConstruct
		@DistributedLock(name = "orders")
		void run() {
		}

	}

	static class Initialized implements InitializingBean {

		@Override
		@DistributedLock(name = "orders")
		public void afterPropertiesSet() {
		}

	}

	static class Destroyed implements DisposableBean {

		@Override
		@DistributedLock(name = "orders")
		public void destroy() {
		}

	}

	@DistributedLock(name = "orders")
	static class AnnotatedInitialized implements InitializingBean {

		@Override
		public void afterPropertiesSet() {
		}

		void run() {
		}

	}

	static class OtherPackage extends PackagePrivateMethods.Locked {

	}

	@DistributedLock(name = "orders")
	static class AnnotatedOtherPackage extends PackagePrivateMethods.Plain {

		void own() {
		}

	}

	static class FinalCall implements Callable<String> {

		@Override
		@DistributedLock(name = "orders")
		public final String call() {
			return "called";
		}

	}

	@DistributedLock(name = "orders")
	static class FinalMethodInAnnotatedClass {

		final void run() {
		}

	}

	static final class FinalClass {

		@DistributedLock(name = "orders")
		void run() {
		}

	}

	static final class FinalCallable implements Callable<String> {

		@Override
		@DistributedLock(name = "orders")
		public String call() {
			return "done";
		}

	}

}

package io.distributedlock.autoconfigure;

import java.time.Duration;
import java.util.List;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.context.runner.ReactiveWebApplicationContextRunner;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.core.annotation.Order;
import org.springframework.http.ResponseEntity;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.RestControllerAdvice;
import org.springframework.web.servlet.config.annotation.EnableWebMvc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.test.web.servlet.result.MockMvcResultMatchers.status;

/**
 * Compares the warnings of {@link CatchAllHandlerCheck} with the status that Spring MVC
 * gives a request whose lock is busy.
 */
@Tag("internals")
class CatchAllHandlerCheckTests {

	@RegisterExtension
	final OwnLog log = new OwnLog();

	@ParameterizedTest
	@ValueSource(classes = { CatchAll.class, CatchUnchecked.class, CatchAllOfOrders.class })
	void adviceThatHidesTheStatusIsReported(Class<?> advice) {
		assertStatus(500, Orders.class, advice);
		assertThat(warnings()).singleElement()
			.asString()
			.contains(advice.getName() + ".any", "Add a handler",
					": LockNotAcquiredException, DuplicateCallException, LockStoreUnavailableException.");
	}

	@Test
	void catchAllOfAControllerIsReported() {
		assertStatus(500, CatchingOrders.class);
		assertThat(warnings()).singleElement().asString().contains("CatchingOrders.any");
	}

	@Test
	void warningNamesOnlyTheExceptionsWithoutAHandler() {
		assertStatus(429, Orders.class, CatchAll.class, BusyFirst.class);
		assertThat(warnings()).singleElement().asString().contains(": LockStoreUnavailableException.");
	}

	@Test
	void handlerForLocksBesideTheCatchAllEndsTheWarning() {
		assertStatus(429, Orders.class, CatchAllAndLocks.class);
		assertThat(warnings()).isEmpty();
	}

	@Test
	void handlerForEachExceptionLeavesOtherFailuresToTheCatchAll() {
		assertStatus(500, Orders.class, CatchAll.class);
		assertThat(warnings()).singleElement()
			.asString()
			.contains("Add a handler to its class for each of these exceptions: LockNotAcquiredException, "
					+ "DuplicateCallException, LockStoreUnavailableException.");

		assertStatus("/busy", 423, Orders.class, CatchAllAndEach.class);
		assertStatus("/down", 503, Orders.class, CatchAllAndEach.class);
		assertStatus("/broken", 500, Orders.class, CatchAllAndEach.class);
		assertThat(warnings()).hasSize(1);
	}

	@Test
	void catchAllThatAppliesToNoControllerIsNotReported() {
		assertStatus(423, Orders.class, CatchAllElsewhere.class);
		assertThat(warnings()).isEmpty();
	}

	@Test
	void controllerWithAmbiguousHandlersDoesNotPreventTheStartup() {
		assertStatus(423, Orders.class, Ambiguous.class);
	}

	@Test
	void catchAllIsReportedInAReactiveApplicationWithoutControllers() {
		new ReactiveWebApplicationContextRunner().withPropertyValues("distributed-lock.web.busy-status=423")
			.withBean(CatchAll.class)
			.withUserConfiguration(LockWebConfiguration.class)
			.run((context) -> assertThat(warnings()).hasSize(1));
	}

	@Test
	void lazyAdviceIsReportedWithoutBeingCreated() {
		new WebApplicationContextRunner().withPropertyValues("distributed-lock.web.busy-status=423")
			.withBean("lazy", CatchAll.class, CatchAll::new, (definition) -> definition.setLazyInit(true))
			.withUserConfiguration(LockWebConfiguration.class)
			.run((context) -> assertThat(context.getBeanFactory().containsSingleton("lazy")).isFalse());
		assertThat(warnings()).hasSize(1);
	}

	private void assertStatus(int expected, Class<?>... beans) {
		assertStatus("/busy", expected, beans);
	}

	private void assertStatus(String path, int expected, Class<?>... beans) {
		new WebApplicationContextRunner().withPropertyValues("distributed-lock.web.busy-status=423")
			.withUserConfiguration(beans)
			.withUserConfiguration(LockWebConfiguration.class)
			.run((context) -> MockMvcBuilders.webAppContextSetup(context)
				.build()
				.perform((servlet) -> new MockHttpServletRequest(servlet, "GET", path))
				.andExpect(status().is(expected)));
	}

	private List<String> warnings() {
		return this.log.warnings().stream().filter((warning) -> warning.contains("busy-status")).toList();
	}

	@RestController
	@EnableWebMvc
	static class Orders {

		@GetMapping("/busy")
		void busy() {
			throw new LockNotAcquiredException("order::42", Duration.ZERO, null);
		}

		@GetMapping("/down")
		void down() {
			throw new LockStoreUnavailableException("Redis is down", null);
		}

		@GetMapping("/broken")
		void broken() {
			throw new IllegalStateException("The order is broken");
		}

	}

	@RestController
	static class CatchingOrders extends Orders {

		@ExceptionHandler
		ResponseEntity<Void> any(Exception ex) {
			return ResponseEntity.status(500).build();
		}

	}

	@RestController
	static class Ambiguous {

		@ExceptionHandler
		ResponseEntity<Void> any(Exception ex) {
			return ResponseEntity.status(500).build();
		}

		@ExceptionHandler
		ResponseEntity<Void> other(Exception ex) {
			return ResponseEntity.status(500).build();
		}

	}

	@RestControllerAdvice
	static class CatchAll {

		@ExceptionHandler
		ResponseEntity<Void> any(Exception ex) {
			return ResponseEntity.status(500).build();
		}

	}

	@RestControllerAdvice
	static class CatchUnchecked {

		@ExceptionHandler
		ResponseEntity<Void> any(RuntimeException ex) {
			return ResponseEntity.status(500).build();
		}

	}

	@RestControllerAdvice(assignableTypes = Orders.class)
	static class CatchAllOfOrders {

		@ExceptionHandler
		ResponseEntity<Void> any(Throwable ex) {
			return ResponseEntity.status(500).build();
		}

	}

	@RestControllerAdvice("com.example")
	static class CatchAllElsewhere extends CatchAll {

	}

	@RestControllerAdvice
	static class CatchAllAndLocks extends CatchAll {

		@ExceptionHandler
		ResponseEntity<Void> lock(LockException ex) {
			return ResponseEntity.status(429).build();
		}

	}

	@RestControllerAdvice
	static class CatchAllAndEach extends CatchAll {

		@ExceptionHandler
		ResponseEntity<Void> busy(LockNotAcquiredException ex) {
			return ResponseEntity.status(423).build();
		}

		@ExceptionHandler
		ResponseEntity<Void> duplicate(DuplicateCallException ex) {
			return ResponseEntity.status(409).build();
		}

		@ExceptionHandler
		ResponseEntity<Void> down(LockStoreUnavailableException ex) {
			return ResponseEntity.status(503).build();
		}

	}

	@RestControllerAdvice
	@Order(0)
	static class BusyFirst {

		@ExceptionHandler
		ResponseEntity<Void> busy(LockNotAcquiredException ex) {
			return ResponseEntity.status(429).build();
		}

	}

}

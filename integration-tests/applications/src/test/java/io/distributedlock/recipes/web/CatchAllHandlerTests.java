package io.distributedlock.recipes.web;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.RestControllerAdvice;
import org.springframework.web.servlet.config.annotation.EnableWebMvc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.post;

/**
 * Tests the manual's exception handlers in an application that has a catch-all.
 */
@Tag("full")
class CatchAllHandlerTests {

	private final WebApplicationContextRunner runner = new WebApplicationContextRunner()
		.withUserConfiguration(Application.class)
		.withPropertyValues("distributed-lock.web.busy-status=423");

	@Test
	void catchAllTakesPrecedenceOverTheBusyStatus() {
		assertThat(statusesWith(CatchAll.class)).isEqualTo(new Statuses(500, 500, 500, 410, 500));
	}

	@ParameterizedTest
	@ValueSource(classes = { CatchAllWithHandlers.class, FirstCatchAllWithHandlers.class })
	void handlersInTheClassOfTheCatchAllChangeOnlyTheAnswersOfLocks(Class<?> advice) {
		assertThat(RecipesDocument.DOCS.resolve("reference/migration-tables.md")).content()
			.contains("Add these methods to the class that has that handler.");
		assertThat(statusesWith(advice)).isEqualTo(new Statuses(409, 409, 503, 410, 500));
	}

	@Test
	void separateAdviceAnswersAnOutageButAlsoTakesAWrappedBusyLock() {
		assertThat(statusesWith(CatchAll.class, BusyLocks.class)).isEqualTo(new Statuses(409, 409, 503, 409, 500));
	}

	private Statuses statusesWith(Class<?>... advice) {
		CompletableFuture<Statuses> statuses = new CompletableFuture<>();
		this.runner.withUserConfiguration(advice).run((context) -> {
			MockMvc mvc = MockMvcBuilders.webAppContextSetup(context).build();
			TestLocks locks = context.getBean(TestLocks.class);
			locks.holdElsewhere("order::1");
			assertThat(statusOf(mvc, "/pay/2")).isEqualTo(200);
			int busy = statusOf(mvc, "/pay/1");
			int duplicate = statusOf(mvc, "/pay/2");
			int ownException = statusOf(mvc, "/reserve/1");
			locks.outage();
			statuses
				.complete(new Statuses(busy, duplicate, statusOf(mvc, "/pay/3"), ownException, statusOf(mvc, "/bug")));
		});
		return statuses.resultNow();
	}

	private static int statusOf(MockMvc mvc, String path) throws Exception {
		return mvc.perform(post(path)).andReturn().getResponse().getStatus();
	}

	record Statuses(int busy, int duplicate, int outage, int ownException, int bug) {
	}

	@AutoConfigureTestLocks
	@EnableWebMvc
	@Import({ Orders.class, OrderController.class })
	static class Application {

	}

	@RestControllerAdvice
	static class CatchAll {

		@ExceptionHandler
		ProblemDetail any(Exception ex) {
			return ProblemDetail.forStatus(HttpStatus.INTERNAL_SERVER_ERROR);
		}

		@ExceptionHandler
		ProblemDetail soldOut(SoldOutException ex) {
			return ProblemDetail.forStatus(HttpStatus.GONE);
		}

	}

	static class CatchAllWithHandlers extends CatchAll {

		@ExceptionHandler
		ProblemDetail busy(LockNotAcquiredException ex) {
			return ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT, "Another request is working on this.");
		}

		@ExceptionHandler
		ProblemDetail duplicate(DuplicateCallException ex) {
			return ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT,
					"This has been done already. Do not repeat it.");
		}

		@ExceptionHandler
		ProblemDetail unavailable(LockStoreUnavailableException ex) {
			return ProblemDetail.forStatusAndDetail(HttpStatus.SERVICE_UNAVAILABLE, "Try again later.");
		}

	}

	@Order(Ordered.HIGHEST_PRECEDENCE)
	static class FirstCatchAllWithHandlers extends CatchAllWithHandlers {

	}

	static class Orders {

		@DistributedLock(name = "order", key = "#id", waitTime = "0", onceFor = "10m")
		void pay(long id) {
		}

	}

	@RestController
	static class OrderController {

		private final Orders orders;

		OrderController(Orders orders) {
			this.orders = orders;
		}

		@PostMapping("/pay/{id}")
		void pay(@PathVariable long id) {
			this.orders.pay(id);
		}

		@PostMapping("/reserve/{id}")
		void reserve(@PathVariable long id) {
			try {
				this.orders.pay(id);
			}
			catch (LockNotAcquiredException ex) {
				throw new SoldOutException(ex);
			}
		}

		@PostMapping("/bug")
		void bug() {
			throw new IllegalStateException("A bug");
		}

	}

	static class SoldOutException extends RuntimeException {

		SoldOutException(Throwable cause) {
			super(cause);
		}

	}

}

package io.distributedlock.overload;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.function.Supplier;

import io.distributedlock.overload.WebShop.Server;
import io.distributedlock.test.Simulation;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.mockito.MockedStatic;

import org.springframework.aot.hint.ExecutableHint;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeHint;
import org.springframework.beans.factory.aot.AotServices;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.util.ClassUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mockStatic;

/**
 * Confirms some loads of {@link LoadShedderTests} on each web server.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("full")
@Tag("secondary")
@Timeout(180)
@Tag("internals")
class WebServersIntegrationTests {

	private static final String WAIT_TIME = "--distributed-lock.wait-time=1s";

	private static final int WORK = 60;

	private static final Set<String> GETTER_LOOK_UPS = Set.of("getMethodIfAvailable",
			"getPubliclyAccessibleMethodIfPossible");

	/**
	 * Only Spring Boot 3 has Undertow. There, the tests fail if the profile
	 * {@code undertow} has not added it.
	 */
	static List<Server> servers() {
		return Server.isSpringBoot3() ? List.of(Server.values()) : List.of(Server.TOMCAT, Server.JETTY);
	}

	@ParameterizedTest
	@MethodSource("servers")
	void onlyCallersThatNoticeItAreRefused(Server server, CapturedOutput output) {
		try (WebShop shop = new WebShop(server, WAIT_TIME)) {
			assertServerFillsWithoutRefusals(shop, "/store-or-skip", output);
			assertOverloadIsRefused(shop);
			assertOutageIsRefused(shop);
			assertThat(output).contains("Waiters crowd the").doesNotContain("The thread guard is off");
		}
	}

	@ParameterizedTest
	@MethodSource("servers")
	void nativeImageHasTheGettersThatLeadToThePool(Server server) {
		RuntimeHints hints = new RuntimeHints();
		AotServices.factories()
			.load(RuntimeHintsRegistrar.class)
			.stream()
			.filter((registrar) -> registrar.getClass().getName().startsWith("io.distributedlock."))
			.forEach((registrar) -> registrar.registerHints(hints, getClass().getClassLoader()));
		Set<Method> getters = new HashSet<>();
		try (WebShop shop = new WebShop(server);
				MockedStatic<ClassUtils> lookUps = mockStatic(ClassUtils.class, (call) -> {
					Object result = call.callRealMethod();
					if (result instanceof Method getter && GETTER_LOOK_UPS.contains(call.getMethod().getName())) {
						getters.add(getter);
					}
					return result;
				})) {
			assertThat(shop.pool()).isNotNull();
		}
		assertThat(getters).isNotEmpty().allSatisfy((getter) -> {
			TypeHint type = hints.reflection().getTypeHint(getter.getDeclaringClass());
			assertThat(type).as("hint for %s", getter).isNotNull();
			assertThat(type.methods()).extracting(ExecutableHint::getName).contains(getter.getName());
		});
	}

	@Test
	void virtualThreadsOfJettyAreProtectedIfTheyAreLimited() {
		try (WebShop shop = new WebShop(Server.JETTY, WAIT_TIME, "--spring.threads.virtual.enabled=true");
				Simulation holder = shop.locks().holdElsewhere("stock")) {
			List<CompletableFuture<Integer>> calls = send(shop, "/store", (sent) -> sent == 150);
			assertThat(calls).extracting(CompletableFuture::join).containsOnly(409);
			assertThat(shop.refused()).isPositive();
		}
	}

	@Test
	void callsWithAFailureHandlerAreNotRefusedForABusyLock(CapturedOutput output) {
		try (WebShop shop = new WebShop(WAIT_TIME, "--test.handler=true")) {
			assertServerFillsWithoutRefusals(shop, "/store", output);
		}
	}

	/**
	 * The lock stays taken, so callers time out and the server's queue grows until the
	 * guard warns of it.
	 */
	private static void assertServerFillsWithoutRefusals(WebShop shop, String path, CapturedOutput output) {
		List<CompletableFuture<Integer>> calls;
		try (Simulation holder = shop.locks().holdElsewhere("stock")) {
			calls = send(shop, path, (sent) -> sent >= 150 && output.toString().contains("Waiters fill the"));
		}
		assertThat(calls).extracting(CompletableFuture::join).containsOnly(200);
		assertThat(shop.refused()).isZero();
		assertThat(output).contains("lock 'stock'", "'maxWaiters'").doesNotContain("Waiters crowd the");
	}

	/**
	 * No caller need time out, as each waits only half a second for the lock.
	 */
	private static void assertOverloadIsRefused(WebShop shop) {
		shop.stock().work = WORK;
		List<CompletableFuture<Integer>> calls = send(shop, "/store", (sent) -> shop.refused() > 20);
		shop.stock().work = 0;
		assertThat(calls).extracting(CompletableFuture::join).containsOnly(200, 409);
	}

	private static void assertOutageIsRefused(WebShop shop) {
		double before = shop.refused();
		try (Simulation outage = shop.locks().outage()) {
			AtomicInteger keys = new AtomicInteger();
			List<CompletableFuture<Integer>> calls = send(shop, () -> "/claim?id=" + keys.incrementAndGet(),
					(sent) -> shop.refused() > before + 20);
			assertThat(calls).extracting(CompletableFuture::join).containsOnly(503);
		}
	}

	private static List<CompletableFuture<Integer>> send(WebShop shop, String path, IntPredicate enough) {
		return send(shop, () -> path, enough);
	}

	/**
	 * Send three times as many calls as the lock can serve.
	 */
	private static List<CompletableFuture<Integer>> send(WebShop shop, Supplier<String> path, IntPredicate enough) {
		List<CompletableFuture<Integer>> calls = new ArrayList<>();
		Awaitility.await()
			.pollInSameThread()
			.pollInterval(Duration.ofMillis(WORK / 3))
			.atMost(Duration.ofSeconds(40))
			.until(() -> calls.add(shop.get(path.get())) && enough.test(calls.size()));
		return calls;
	}

}

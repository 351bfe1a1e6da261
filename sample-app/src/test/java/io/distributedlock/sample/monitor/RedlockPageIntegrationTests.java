package io.distributedlock.sample.monitor;

import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.sample.SampleInstance;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;
import org.openqa.selenium.By;
import org.openqa.selenium.chrome.ChromeDriver;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The page after three of five Redlock nodes have stopped.
 */
@EnabledIf(value = "io.distributedlock.sample.monitor.Browser#isInstalled", disabledReason = Browser.MISSING)
@Tag("full")
@Tag("secondary")
@Timeout(180)
class RedlockPageIntegrationTests {

	@AutoClose
	private static SampleInstance instance;

	private static List<Integer> nodes;

	private static ChromeDriver browser;

	@BeforeAll
	static void startAndLoseTheMajority() {
		List<Integer> ports = Stream.generate(SampleInstance::findFreePort).distinct().limit(6).toList();
		nodes = ports.subList(1, 6);
		instance = SampleInstance.launch("--spring.profiles.active=redlock", "--sample.redis.port=" + ports.getFirst(),
				"--sample.refresh-time=100ms", "--distributed-lock.wait-time=500ms", "--distributed-lock.redlock.nodes="
						+ nodes.stream().map((port) -> "redis://127.0.0.1:" + port).collect(Collectors.joining(",")));
		browser = Browser.open();
		browser.get(instance.awaitStarted().url());
		await().until(() -> text("#leader"), (leader) -> leader.contains("this instance"));
		nodes.subList(0, 3).forEach((port) -> send(port, (redis) -> redis.shutdown(false)));
		await().until(() -> text("#feed"), "Waiting"::equals);
	}

	@AfterAll
	static void closeBrowser() {
		if (browser != null) {
			browser.quit();
		}
	}

	@Test
	void warningStaysWhenTheOtherNodesHaveNoLockLeft() {
		// Saves the wait for the leader's lock to expire
		nodes.subList(3, 5).forEach((port) -> send(port, RedisCommands::flushall));
		Awaitility.await()
			.during(Duration.ofSeconds(1))
			.atMost(Duration.ofSeconds(30))
			.untilAsserted(() -> assertThat(text("aside"))
				.contains("Waiting", "The store of the locks does not answer.", "Leader: not known")
				.doesNotContain("Live", "No request or job holds a lock"));
	}

	@Test
	void saleDoesNotBegin() {
		press("button[value=true]");
		assertThat(text("#with")).contains("No sale", "Try again later");
	}

	@Test
	void orderIsNotCharged() {
		press("#double-click");
		assertThat(text("#twice")).contains("Not charged", "Try again later");
	}

	private static void send(int port, Consumer<RedisCommands<String, String>> command) {
		try (RedisClient client = RedisClient.create(RedisURI.create("127.0.0.1", port))) {
			command.accept(client.connect().sync());
		}
	}

	private static void press(String button) {
		browser.findElement(By.cssSelector(button)).click();
		await().until(() -> browser.findElement(By.cssSelector(button)).getDomAttribute("aria-disabled"),
				"false"::equals);
	}

	private static String text(String selector) {
		return browser.findElement(By.cssSelector(selector)).getText();
	}

	private static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofSeconds(60));
	}

}

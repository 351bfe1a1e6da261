package io.distributedlock.sample.monitor;

import java.time.Duration;
import java.util.List;

import io.distributedlock.sample.SampleInstance;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.openqa.selenium.By;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Each button works if it is the first that a user presses on an empty Redis, and its
 * locks appear in the table.
 */
@EnabledIf(value = "io.distributedlock.sample.monitor.Browser#isInstalled", disabledReason = Browser.MISSING)
@Tag("full")
@Tag("secondary")
@Timeout(180)
class FirstClickIntegrationTests {

	private static final List<Button> BUTTONS = List.of(new Button("Sell without the lock", "Oversold by"),
			new Button("Sell with the lock", "Exact", "stock::ticket", "cashiers"),
			new Button("Count the tickets", "Counted: 0 tickets. The next sale puts tickets in stock.",
					"stock::ticket"),
			new Button("Send a payment twice", "Charged once", "checkout::"),
			new Button("Check the stock now", "Your click started the job, and that run succeeded.", "stock-check"),
			new Button("Provoke a deadlock", "Gave way", "account::A", "account::B"),
			new Button("Simulate a failover", "Nothing lost", "unfenced-wallet", "wallet"));

	@AutoClose
	private static SampleInstance instance;

	@AutoClose
	private static RedisClient client;

	private static RedisCommands<String, String> redis;

	private static ChromeDriver browser;

	@BeforeAll
	static void start() {
		int port = SampleInstance.findFreePort();
		instance = SampleInstance.launch("--sample.redis.port=" + port, "--sample.stocktaking-time=1500ms",
				"--sample.report-time=1500ms");
		browser = Browser.open();
		instance.awaitStarted();
		client = RedisClient.create(RedisURI.create("127.0.0.1", port));
		redis = client.connect().sync();
	}

	@AfterAll
	static void closeBrowser() {
		if (browser != null) {
			browser.quit();
		}
	}

	@BeforeEach
	void openPageOnAnEmptyRedis() {
		redis.flushall();
		browser.get(instance.url());
		await().until(() -> browser.findElement(By.id("feed")).getText(), "Live"::equals);
	}

	@Test
	void noButtonIsLeftOut() {
		assertThat(browser.findElements(By.cssSelector("main button:not(#locks *)"))).extracting(WebElement::getText)
			.containsExactlyInAnyOrderElementsOf(BUTTONS.stream().map(Button::label).toList());
	}

	@ParameterizedTest
	@FieldSource("BUTTONS")
	void works(Button button) {
		browser.executeScript("""
				window.keys = [];
				new MutationObserver(changes => changes.forEach(({ addedNodes }) =>
					addedNodes.forEach(row => keys.push(row.firstChild.textContent))))
					.observe(document.querySelector('#locks tbody'), { childList: true });""");
		assertThat(press(button.label())).contains(button.result());
		assertThat(browser.findElements(By.cssSelector(".message.bad:not(:empty)"))).extracting(WebElement::getText)
			.isEmpty();
		List<?> keys = (List<?>) browser.executeScript("return keys");
		assertThat(button.keys()).allSatisfy((key) -> assertThat(keys).as("rows of the table")
			.anyMatch((shown) -> shown.toString().startsWith(key)));
	}

	@Test
	void oneTicketIsCountedInTheSingular() {
		instance.put("/stock/ticket?quantity=1");
		assertThat(press("Count the tickets")).contains("Counted: 1 ticket.");
	}

	@Test
	void countAfterASellOutDoesNotDenyTheSale() {
		press("Sell with the lock");
		assertThat(press("Count the tickets")).contains("Counted: 0 tickets. The next sale puts tickets in stock.");
	}

	/**
	 * Press a button, and wait until its work is done.
	 * @return the text of its card
	 */
	private static String press(String label) {
		WebElement button = browser.findElement(By.xpath("//button[.='" + label + "']"));
		button.click();
		await().until(() -> "false".equals(button.getDomAttribute("aria-disabled")));
		return button.findElement(By.xpath("ancestor::section")).getText();
	}

	private static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofSeconds(60));
	}

	/**
	 * A button of the page.
	 *
	 * @param label its text
	 * @param result what its card says in the end
	 * @param keys how the keys of the locks begin that the user must get to see
	 */
	record Button(String label, String result, List<String> keys) {

		Button(String label, String result, String... keys) {
			this(label, result, List.of(keys));
		}

	}

}

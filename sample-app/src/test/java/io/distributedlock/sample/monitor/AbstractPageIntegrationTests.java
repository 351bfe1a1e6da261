package io.distributedlock.sample.monitor;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.logging.LogEntry;
import org.openqa.selenium.logging.LogType;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Opens the page of the instance in this JVM anew for each test.
 */
@Tag("full")
@Tag("secondary")
@Timeout(180)
abstract class AbstractPageIntegrationTests extends AbstractMonitorIntegrationTests {

	protected static ChromeDriver browser;

	private final List<LockLease> held = new ArrayList<>();

	@BeforeAll
	static void openBrowser() {
		browser = Browser.open();
	}

	@AfterAll
	static void closeBrowser() {
		if (browser != null) {
			browser.quit();
		}
	}

	@BeforeEach
	void openPage() {
		browser.get(url());
		await().until(() -> text("feed"), "Live"::equals);
	}

	@AfterEach
	void endEmulation() {
		browser.executeCdpCommand("Emulation.clearDeviceMetricsOverride", Map.of());
		browser.executeCdpCommand("Emulation.setEmulatedMedia", Map.of("features", List.of()));
	}

	@AfterEach
	void releaseLocks() {
		this.held.forEach(LockLease::release);
	}

	@AfterEach
	void thereIsNoErrorInTheConsole() {
		assertThat(browser.manage().logs().get(LogType.BROWSER).getAll()).extracting(LogEntry::getMessage).isEmpty();
	}

	protected final LockLease hold(String name) {
		return hold(LockSpec.of(name));
	}

	protected final LockLease hold(LockSpec spec) {
		LockLease lease = this.locks.acquireAsync(spec).join();
		this.held.add(lease);
		return lease;
	}

	protected static void type(String field, String value) {
		WebElement input = browser.findElement(By.name(field));
		input.clear();
		input.sendKeys(value);
	}

	protected static void press(Keys key) {
		browser.switchTo().activeElement().sendKeys(key);
	}

	protected static String text(String id) {
		return browser.findElement(By.id(id)).getText();
	}

	protected static boolean isBusy(String button) {
		return "true".equals(browser.findElement(By.id(button)).getDomAttribute("aria-disabled"));
	}

	protected static String verdict(String result) {
		return browser.findElement(By.cssSelector("#" + result + " .verdict")).getText();
	}

	protected final List<?> keys() {
		return (List<?>) browser.executeScript(
				"return [...document.querySelectorAll('#locks tbody tr:not(.gone) th')].map(key => key.textContent)");
	}

	protected static WebElement button(String key) {
		return browser.findElements(By.cssSelector("#locks tbody button"))
			.stream()
			.filter((button) -> button.getAccessibleName().equals("Release " + key + " by force"))
			.findFirst()
			.orElseThrow();
	}

	protected static void confirmRelease() {
		await().until(() -> browser.findElement(By.id("confirm")).isDisplayed());
		browser.findElement(By.cssSelector("#confirm button[value=release]")).click();
		await().until(() -> !text("message").isEmpty());
	}

	protected static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofSeconds(60)).ignoreExceptions();
	}

}

package io.distributedlock.sample.monitor;

import java.util.List;
import java.util.Map;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.openqa.selenium.By;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The page on a phone, where the locks cover the bottom of the screen.
 */
@EnabledIf(value = "io.distributedlock.sample.monitor.Browser#isInstalled", disabledReason = Browser.MISSING)
class SmallScreenIntegrationTests extends AbstractPageIntegrationTests {

	@BeforeEach
	void emulatePhone() {
		browser.executeCdpCommand("Emulation.setDeviceMetricsOverride",
				Map.of("width", 390, "height", 720, "deviceScaleFactor", 1, "mobile", true));
	}

	@Test
	void resultOfASaleIsInView() {
		type("buyers", "1");
		browser.findElement(By.cssSelector("button[value=true]")).click();
		await().until(() -> verdict("with"), "Exact"::equals);
		assertThat(isInView("#with .verdict")).isTrue();
		assertThat(isInView("#with .facts")).isTrue();
	}

	@Test
	void releaseShowsItsResultAndDoesNotMoveThePage() {
		List<String> keys = List.of("a", "b", "c", "d", "e");
		keys.forEach(this::hold);
		await().until(this::keys, keys::equals);
		browser.executeScript("scrollTo(0, 500); document.querySelector('aside').scrollTop = 1000");
		button("e").click();
		confirmRelease();
		await().until(() -> !keys().contains("e"));
		assertThat(browser.executeScript("return scrollY")).isEqualTo(500L);
		assertThat(isInView("#message")).isTrue();
	}

	private static boolean isInView(String selector) {
		return (Boolean) browser.executeScript("""
				const element = document.querySelector(arguments[0]);
				const { x, y, width, height } = element.getBoundingClientRect();
				return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));""", selector);
	}

}

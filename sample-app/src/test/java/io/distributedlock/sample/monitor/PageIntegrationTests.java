package io.distributedlock.sample.monitor;

import java.time.Duration;
import java.util.List;
import java.util.Map;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.logging.LogEntry;
import org.openqa.selenium.logging.LogType;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The page in a browser.
 */
@EnabledIf(value = "io.distributedlock.sample.monitor.Browser#isInstalled", disabledReason = Browser.MISSING)
class PageIntegrationTests extends AbstractPageIntegrationTests {

	private static final String NASTY = "::<img src=x onerror=\"document.title='run'\"> & 'b' \u202eé/{}";

	@Test
	void pageOfAnotherSiteCanDoNothing() {
		// Another origin, and a page without a policy of its own
		browser.get(url().replace("127.0.0.1", "localhost") + "/actuator/info");
		Object answered = browser.executeAsyncScript("""
				const [url, done] = arguments;
				fetch(url, { method: 'PUT' }).catch(() => 0)
					.then(() => fetch(url, { method: 'POST', mode: 'no-cors' }))
					.then(() => done('answered'), () => done('failed'));
				""", url() + "/stock/foreign/sale?units=1&buyers=1");
		assertThat(answered).isEqualTo("answered");
		assertThat(this.redis.hasKey("stock:foreign")).isFalse();
		browser.manage().logs().get(LogType.BROWSER);
	}

	@Test
	void saleIsOversoldWithoutTheLockAndExactWithIt() {
		type("units", "10");
		type("buyers", "40");
		browser.findElement(By.cssSelector("button[value=false]")).click();
		await().until(() -> verdict("without"), (verdict) -> !verdict.equals("Selling"));
		assertThat(verdict("without")).startsWith("Oversold by");
		assertThat(browser.findElements(By.cssSelector("#without .oversold"))).isNotEmpty();
		browser.findElement(By.cssSelector("button[value=true]")).click();
		await().until(() -> verdict("with"), "Exact"::equals);
		assertThat(browser.findElement(By.cssSelector("#with .facts")).getText()).contains("10 sold", "30 turned away",
				"stock level 0", "at the cashiers");
		assertThat(browser.findElements(By.cssSelector("#with .sold"))).hasSize(10);
		assertThat(browser.findElements(By.cssSelector("#with .oversold"))).isEmpty();
	}

	@Test
	void saleThatIsRefusedSaysWhy() {
		LockLease other = hold("sale");
		browser.findElement(By.cssSelector("button[value=true]")).click();
		await().until(() -> verdict("with"), "No sale"::equals);
		assertThat(browser.findElement(By.cssSelector("#with .facts")).getText())
			.contains("Another request is working on 'sale'");
		other.release();
		// The browser reports each response of that kind
		browser.manage().logs().get(LogType.BROWSER);
	}

	@Test
	void keysAreTextAndNoHtml() {
		LockLease lease = hold(LockSpec.ofKey(NASTY.substring(2)));
		await().until(this::keys, List.of(NASTY)::equals);
		assertThat(browser.findElements(By.tagName("img"))).isEmpty();
		assertThat(browser.getTitle()).isEqualTo("A shop behind locks");
		button(NASTY).click();
		assertThat(text("confirm-key")).isEqualTo(NASTY);
		browser.findElement(By.cssSelector("#confirm button[value=release]")).click();
		await().until(() -> !lease.isHeld());
		await().until(() -> text("message"), ("Released " + NASTY + " by force.")::equals);
		await().until(() -> keys().isEmpty());
		await().until(() -> browser.findElement(By.id("none")).isDisplayed());
	}

	@Test
	void tableKeepsItsOrderAndItsRowsWhileLocksComeAndGo() {
		LockLease second = hold("b");
		await().until(this::keys, List.of("b")::equals);
		WebElement row = browser.findElement(By.cssSelector("#locks tbody tr"));
		LockLease third = hold("c");
		LockLease first = hold("a");
		await().until(this::keys, List.of("a", "b", "c")::equals);
		assertThat(row.getText()).startsWith("b").contains("sample-app", "this instance", "none here");
		first.release();
		third.release();
		await().until(this::keys, List.of("b")::equals);
		assertThat(row.isDisplayed()).isTrue();
	}

	@Test
	void deadlockShowsItsCycleAndWhoGaveWay() {
		browser.findElement(By.id("provoke")).click();
		await().until(() -> !isBusy("provoke"));
		assertThat(browser.findElements(By.cssSelector("#cycle .verdict"))).extracting(WebElement::getText)
			.containsExactly("Gave way", "Completed");
		assertThat(text("provoked"))
			.startsWith(browser.findElement(By.cssSelector("#cycle .bad h3")).getText() + " gave way");
		assertThat(text("cycle")).contains("held account::A in Accounts.debit", "wanted account::B in Accounts.credit",
				"held account::B", "wanted account::A", "sample-app@");
	}

	@Test
	void failoverShowsBothOutcomes() {
		browser.findElement(By.id("fail-over")).click();
		await().until(() -> text("fenced"), (text) -> text.contains("balance"));
		assertThat(text("unfenced")).contains("10 lost", "110 confirmed");
		assertThat(text("fenced")).contains("refused", "balance 10");
	}

	@Test
	void doubleClickIsChargedTwiceWithoutOnceForAndOnceWithIt() {
		WebElement button = browser.findElement(By.id("double-click"));
		// The second round comes within the period of onceFor, and must use a new order
		for (int round = 0; round < 2; round++) {
			String before = text("once");
			button.click();
			await().until(() -> !text("once").equals(before) && !isBusy("double-click"));
			assertThat(text("twice")).contains("Charged twice", "0 refused");
			assertThat(text("once")).contains("Charged once", "1 refused");
		}
		assertThat(this.redis.opsForValue().multiGet(this.redis.keys("charges:*"))).containsExactlyInAnyOrder("2", "1",
				"2", "1");
		assertThat(browser.manage().logs().get(LogType.BROWSER).getAll()).extracting(LogEntry::getMessage)
			.allMatch((message) -> message.contains("once=true") && message.contains("409"));
		hold("other");
		await().until(this::keys, List.of("other")::equals);
	}

	@Test
	void showsTheLeader() {
		await().until(() -> text("leader"),
				("sample-app, this instance, pid " + ProcessHandle.current().pid())::equals);
	}

	@Test
	void showsTheLastRunOfTheJobOnAnyInstanceAndWhetherAClickHasStartedIt() {
		this.redis.opsForValue()
			.set("lock:{stock-check}:job", "1 owner=sample-app@elsewhere/7:x#1 start=1000 end=4000 error=<img>");
		await().untilAsserted(() -> assertThat(text("jobs")).contains("stock-check", "sample-app@elsewhere/7",
				"failed: <img>", "3.0 s"));
		try (LockLease _ = this.locks.acquire(LockSpec.of("stock-check"))) {
			browser.findElement(By.id("check")).click();
			await().untilAsserted(() -> assertThat(text("checked")).contains("did not start the job"));
		}
		assertThat(browser.manage().logs().get(LogType.BROWSER).getAll()).extracting(LogEntry::getMessage)
			.allMatch((message) -> message.contains("stock-check") && message.contains("423"));
		browser.findElement(By.id("check")).click();
		await().untilAsserted(() -> assertThat(text("checked")).contains("started"));
		await().untilAsserted(
				() -> assertThat(text("jobs")).contains("succeeded", "/" + ProcessHandle.current().pid(), "05:00:00")
					.doesNotContain("–"));
		await().until(() -> !isBusy("check"));
	}

	@Test
	void countsTheLocksInTheTableOnly() {
		await().until(() -> text("leader"), (leader) -> leader.contains("this instance"));
		hold("first");
		hold("second");
		await().until(this::keys, List.of("first", "second")::equals);
		await().until(() -> browser.findElement(By.cssSelector("#totals dd")).getText(), "2"::equals);
	}

	@Test
	void doesNotCountTheWaitForTheLeadersLock() {
		await().until(() -> text("leader"), (leader) -> leader.contains("this instance"));
		var candidate = this.locks
			.acquireAsync(LockSpec.of("leader").withKey("shop").withWaitTime(Duration.ofMinutes(1)));
		try {
			hold("later");
			await().until(this::keys, List.of("later")::equals);
			assertThat(candidate).isNotDone();
			assertThat(text("totals")).containsPattern("waiting here\\s+0\\b");
		}
		finally {
			candidate.cancel(false);
		}
	}

	@Test
	void showsWaiters() {
		LockLease lease = hold("busy");
		var waiting = this.locks.acquireAsync(LockSpec.of("busy").withWaitTime(Duration.ofMinutes(1)));
		await().until(() -> browser.findElements(By.cssSelector("td[data-label=Waiting]"))
			.stream()
			.anyMatch((cell) -> cell.getText().startsWith("1 here")));
		lease.release();
		waiting.join().release();
	}

	@Test
	void locksAreReleasedWithTheKeyboardAloneAndNotByMistake() {
		LockLease lease = hold("typed");
		await().until(this::keys, List.of("typed")::equals);
		WebElement button = button("typed");
		browser.executeScript("arguments[0].focus()", button);
		press(Keys.ENTER);
		assertThat(browser.switchTo().activeElement().getText()).isEqualTo("Keep it");
		press(Keys.ESCAPE);
		assertThat(browser.switchTo().activeElement()).isEqualTo(button);
		assertThat(lease.isHeld()).isTrue();
		press(Keys.ENTER);
		press(Keys.TAB);
		press(Keys.ENTER);
		await().until(() -> !lease.isHeld());
		await().until(() -> browser.switchTo().activeElement().getDomAttribute("id"), "locks-title"::equals);
	}

	@Test
	void countingIsInterruptedWhenItsLockIsReleased() {
		browser.findElement(By.id("count")).click();
		await().until(this::keys, List.of("stock::ticket")::equals);
		assertThat(browser.findElement(By.id("count")).getAriaRole()).isEqualTo("button");
		assertThat(browser.findElement(By.id("count")).getDomAttribute("aria-disabled")).isEqualTo("true");
		button("stock::ticket").click();
		browser.findElement(By.cssSelector("#confirm button[value=release]")).click();
		await().until(() -> browser.findElement(By.id("count")).getDomAttribute("aria-disabled"), "false"::equals);
		assertThat(text("counted")).contains("The lock of 'stock::ticket' was lost");
		await().until(() -> text("message"), "Released stock::ticket by force."::equals);
		browser.manage().logs().get(LogType.BROWSER);
	}

	@Test
	void staysLiveWhenAHealthyServerEndsTheStream() {
		browser.executeScript("""
				const feed = document.getElementById('feed');
				window.states = [];
				new MutationObserver(() => states.push(feed.textContent)).observe(feed, { childList: true });""");
		// The monitor's lock makes the next stream wait for the start
		synchronized (this.monitor) {
			this.monitor.stop();
			this.monitor.start();
		}
		hold("later");
		await().until(this::keys, List.of("later")::equals);
		assertThat((List<?>) browser.executeScript("return states")).isEmpty();
	}

	@Test
	void comesBackWhenTheStreamHasEnded() {
		this.monitor.stop();
		await().until(() -> text("feed"), "Reconnecting"::equals);
		this.monitor.start();
		await().until(() -> text("feed"), "Live"::equals);
		browser.manage().logs().get(LogType.BROWSER);
	}

	@ParameterizedTest
	@ValueSource(strings = { "light", "dark" })
	void everythingCanBeReadInEachColorScheme(String scheme) {
		emulate(Map.of("name", "prefers-color-scheme", "value", scheme));
		LockLease lease = hold("k");
		await().until(this::keys, List.of("k")::equals);
		assertThat((Boolean) browser.executeScript("return matchMedia('(prefers-color-scheme: dark)').matches"))
			.isEqualTo(scheme.equals("dark"));
		// Colors change gradually
		await().untilAsserted(() -> assertThat(lowContrasts()).isEmpty());
	}

	@Test
	void nothingMovesIfThatIsPreferred() {
		emulate(Map.of("name", "prefers-reduced-motion", "value", "reduce"));
		assertThat(browser.executeScript("""
				return [...document.querySelectorAll('*')]
					.filter(each => getComputedStyle(each).transitionDuration !== '0s').length""")).isEqualTo(0L);
	}

	@ParameterizedTest
	@ValueSource(ints = { 320, 375, 768, 970, 1600 })
	void fitsOnEachScreenAndIsATableThere(int width) {
		LockLease lease = hold("long-".repeat(50));
		browser.executeCdpCommand("Emulation.setDeviceMetricsOverride",
				Map.of("width", width, "height", 740, "deviceScaleFactor", 1, "mobile", width < 600));
		await().until(() -> keys().size() == 1);
		assertThat((List<?>) browser.executeScript("""
				return [...document.querySelectorAll('.card :not(thead *)')].filter(each => each.checkVisibility()
					&& each.getBoundingClientRect().right > each.closest('.card').getBoundingClientRect().right)
					.map(each => each.outerHTML)""")).isEmpty();
		assertThat((List<?>) browser.executeScript("""
				return [...document.querySelectorAll('#locks td')].filter(each => each.scrollWidth > each.clientWidth)
					.map(each => each.outerHTML)""")).as("cells that overflow").isEmpty();
		assertThat(browser
			.executeScript("return document.documentElement.scrollWidth - document.documentElement.clientWidth"))
			.isEqualTo(0L);
		assertThat(browser.findElement(By.id("locks")).getAriaRole()).isEqualTo("table");
		assertThat(browser.findElement(By.cssSelector("#locks tbody th")).getAriaRole()).isEqualTo("rowheader");
	}

	@ParameterizedTest
	@ValueSource(ints = { 375, 1280 })
	void locksAndTheFocusedButtonAreBothOnTheScreen(int width) {
		hold("watched");
		browser.executeCdpCommand("Emulation.setDeviceMetricsOverride",
				Map.of("width", width, "height", 720, "deviceScaleFactor", 1, "mobile", width < 600));
		await().until(this::keys, List.of("watched")::equals);
		assertThat((List<?>) browser.executeScript("""
				const visible = each => {
					const { x, y, width, height } = each.getBoundingClientRect();
					return each.contains(document.elementFromPoint(x + width / 2, y + height / 2));
				};
				return [...document.querySelectorAll('main button')].filter(button => {
					button.focus();
					return !visible(button) || !visible(document.querySelector('#locks tbody th'));
				}).map(button => button.textContent)""")).isEmpty();
	}

	/**
	 * Return the texts with less contrast to what is behind them than WCAG 2 (AA) asks
	 * for.
	 */
	private static List<?> lowContrasts() {
		return (List<?>) browser.executeScript(
				"""
						const parts = color => color.match(/[\\d.]+/g).map(Number);
						const luminance = color => parts(color).slice(0, 3).map(c => c / 255)
							.map(c => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
							.reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
						const ground = each => {
							const color = getComputedStyle(each).backgroundColor;
							return parts(color)[3] === 0 ? ground(each.parentElement) : color;
						};
						return [...document.querySelectorAll('body *')]
							.filter(each => each.checkVisibility()
								&& (each.tagName === 'INPUT' || [...each.childNodes].some(node => node.nodeType === 3 && node.data.trim())))
							.filter(each => {
								const [low, high] = [luminance(getComputedStyle(each).color), luminance(ground(each))].sort((a, b) => a - b);
								return (high + 0.05) / (low + 0.05) < 4.5;
							})
							.map(each => each.outerHTML)""");
	}

	private static void emulate(Map<String, String> feature) {
		browser.executeCdpCommand("Emulation.setEmulatedMedia", Map.of("features", List.of(feature)));
	}

}

package io.distributedlock.sample.monitor;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.lettuce.core.api.async.RedisListAsyncCommands;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.logging.LogType;

import org.springframework.data.redis.core.RedisCallback;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.BDDMockito.willDoNothing;
import static org.mockito.BDDMockito.willThrow;

/**
 * The page does what the user meant, and says truthfully what has happened.
 */
@EnabledIf(value = "io.distributedlock.sample.monitor.Browser#isInstalled", disabledReason = Browser.MISSING)
class NoticesIntegrationTests extends AbstractPageIntegrationTests {

	private final CountDownLatch paused = new CountDownLatch(1);

	private final CountDownLatch resumed = new CountDownLatch(1);

	@AfterEach
	void resume() {
		this.resumed.countDown();
	}

	@Test
	void enterInAFieldSellsWithTheLock() {
		type("units", "1");
		type("buyers", "2");
		press(Keys.ENTER);
		await().until(() -> (text("without") + text("with")).contains("sold"));
		assertThat(verdict("without")).isEqualTo("Not tried yet");
		assertThat(verdict("with")).isEqualTo("Exact");
	}

	@Test
	void numberWithAnExponentIsThatNumber() {
		sell("1e2", "2.0", true);
		assertThat(awaitEndOfSale("with")).contains("Exact", "2 sold", "stock level 98");
	}

	@Test
	void invalidNumberStartsNoSale() {
		sell("1.5", "2", false);
		assertThat(verdict("without")).isEqualTo("Not tried yet");
	}

	@Test
	void wrongStockLevelIsShownBesideTheRightOne() {
		List<LockLease> cashiers = beginSaleThatWaitsForTheCashiers();
		this.redis.opsForValue().set("stock:ticket", "13");
		cashiers.forEach(LockLease::release);
		assertThat(awaitEndOfSale("with")).contains("Stock level wrong by 9", "stock level 13 instead of 4");
	}

	@Test
	void saleIsInterruptedIfRedisHangsAfterATicketWasSold() {
		List<LockLease> cashiers = beginSaleThatWaitsForTheCashiers();
		whileRedisHangs(() -> {
			cashiers.forEach(LockLease::release);
			assertThat(awaitEndOfSale("with")).contains("Sale interrupted", "Tickets may have been sold");
		});
	}

	@Test
	void outcomeOfAPaymentIsUnknownIfRedisHangs() {
		try {
			whileRedisHangs(() -> {
				browser.findElement(By.id("double-click")).click();
				await().until(() -> verdict("twice"), (verdict) -> !verdict.equals("Paying"));
				assertThat(text("twice")).contains("Outcome unknown", "may have been charged")
					.doesNotContain("Try again");
			});
		}
		finally {
			await().until(() -> !isBusy("double-click"));
			this.redis.delete(this.redis.keys("charges:*"));
			browser.manage().logs().get(LogType.BROWSER);
		}
	}

	@ParameterizedTest(name = "release of {0} during the deposit under {1}")
	@CsvSource({ "unfenced-wallet, unfenced-wallet, unfenced", "wallet, wallet, fenced", "failover, wallet, fenced" })
	void releaseByForceDisturbsTheFailover(String released, String deposit, String result) {
		willAnswer((_) -> LockLease.current().orElseThrow().key().equals(deposit) ? pause() : null)
			.given(this.slowMotion)
			.pause();
		browser.findElement(By.id("fail-over")).click();
		releaseDuringThePause(released);
		await().until(() -> !isBusy("fail-over"));
		assertThat(text(result)).contains("A release by force disturbed the demonstration")
			.doesNotContain("Nothing lost");
	}

	@Test
	void releaseByForceDisturbsThePaymentWithOnceFor() {
		// The first two payments are those without onceFor
		willDoNothing().willDoNothing().willAnswer((_) -> pause()).willDoNothing().given(this.slowMotion).pause();
		browser.findElement(By.id("double-click")).click();
		String order = await().until(() -> text("once"), (text) -> text.contains("Paying")).split("order ")[1];
		releaseDuringThePause("checkout::" + order);
		await().until(() -> !isBusy("double-click"));
		String charges = this.redis.opsForValue().get("charges:" + order);
		this.redis.delete(this.redis.keys("charges:*"));
		browser.manage().logs().get(LogType.BROWSER);
		assertThat(text("once")).contains("The demonstration was disturbed").doesNotContain("Charged");
		// On a slow machine, the second request has given up waiting before the release
		assertThat(charges).isIn("1", null);
	}

	@ParameterizedTest(name = "release of {0}")
	@ValueSource(strings = { "account::A", "account::B" })
	void releaseByForceDisturbsTheDeadlock(String released) {
		willAnswer((_) -> pause()).given(this.slowMotion).pause();
		browser.findElement(By.id("provoke")).click();
		releaseDuringThePause(released);
		await().until(() -> !isBusy("provoke"));
		browser.manage().logs().get(LogType.BROWSER);
		assertThat(text("provoked")).contains("The demonstration was disturbed");
	}

	@Test
	void deadlockSaysThatItIsRunning() {
		willAnswer((_) -> pause()).given(this.slowMotion).pause();
		browser.findElement(By.id("provoke")).click();
		String notice = text("provoked");
		resume();
		await().until(() -> !isBusy("provoke"));
		assertThat(notice).isEqualTo("Both transfers are running.");
	}

	@Test
	void jobHasLostItsLockAfterAReleaseByForce() {
		willAnswer((call) -> {
			pause();
			return call.callRealMethod();
		}).given(this.stock).summarize();
		browser.findElement(By.id("check")).click();
		releaseDuringThePause("stock-check");
		await().until(() -> !isBusy("check") && !text("jobs").contains("running"));
		assertThat(text("jobs")).contains("lost its lock").doesNotContain("died");
		assertThat(text("checked")).isEqualTo("Your click started the job, and that run lost its lock.");
	}

	@Test
	void noticeOfTheJobSaysThatItsRunFailed() {
		willThrow(new IllegalStateException("No stock")).given(this.stock).summarize();
		browser.findElement(By.id("check")).click();
		await().until(() -> !isBusy("check"));
		assertThat(text("checked")).isEqualTo("Your click started the job, and that run failed.");
	}

	@Test
	void refusedClickDoesNotCallAnIdleJobBusy() {
		// The answer is the same as in the moment before a due time
		hold("stock-check");
		browser.findElement(By.id("check")).click();
		await().until(() -> !isBusy("check"));
		browser.manage().logs().get(LogType.BROWSER);
		assertThat(text("checked"))
			.isEqualTo("Your click did not start the job, because it is about to run, is running, or has just run.");
	}

	@Test
	void totalsAreGoneWhileTheInstanceDoesNotAnswer() {
		hold("held");
		await().untilAsserted(() -> assertThat(text("totals")).containsPattern("held here\\s+1\\b"));
		this.monitor.stop();
		try {
			await().until(() -> text("feed"), "Reconnecting"::equals);
			assertThat(text("totals")).isEmpty();
			assertThat(browser.findElement(By.id("summary")).getDomProperty("textContent")).isEmpty();
		}
		finally {
			this.monitor.start();
			await().until(() -> text("feed"), "Live"::equals);
			browser.manage().logs().get(LogType.BROWSER);
		}
		assertThat(text("totals")).containsPattern("held here\\s+1\\b");
	}

	@Test
	void saleWaitsForTheSlowHolderAsItsCardSays() {
		LockLease counting = hold(LockSpec.of("stock", "ticket"));
		this.redis.delete("stock:ticket");
		sell("5", "3", true);
		await().untilAsserted(() -> assertThat(text("totals")).containsPattern("waiting here\\s+1\\b"));
		boolean stockIsSet = this.redis.hasKey("stock:ticket");
		counting.release();
		assertThat(awaitEndOfSale("with")).contains("3 sold");
		assertThat(stockIsSet).isFalse();
		assertThat(browser.findElement(By.cssSelector("[aria-labelledby=count-title] .hint")).getText())
			.contains("A sale with the lock waits to set the stock")
			.doesNotContain("Buyers wait");
	}

	@Test
	void outcomeOfTheDepositsIsUnknownIfTheirRequestFails() {
		willThrow(new IllegalStateException("Failed midway")).given(this.slowMotion).pause();
		failOver();
		assertThat(text("unfenced")).contains("Outcome unknown", "may have been made").doesNotContain("No deposits");
	}

	@Test
	void noDepositsAreMadeIfTheirRequestIsTurnedAway() {
		hold("failover");
		failOver();
		assertThat(text("unfenced")).contains("No deposits", "refused before the first deposit");
	}

	@Test
	void pageIsNotLiveWhileTheShopCannotReachItsData() {
		whileRedisHangs(() -> {
			await().until(() -> text("problem"), "The shop cannot reach its data in Redis."::equals);
			assertThat(text("feed")).isEqualTo("Waiting");
		});
		await().until(() -> text("feed"), "Live"::equals);
	}

	@Test
	void pageIsNotLiveWhileTheApplicationHangs() {
		// The monitor's lock makes the request for the next stream hang
		synchronized (this.monitor) {
			this.monitor.stop();
			this.monitor.start();
			await().until(() -> text("problem"), "The application does not answer."::equals);
			assertThat(text("feed")).isEqualTo("Waiting");
		}
		await().until(() -> text("feed"), "Live"::equals);
		assertThat(text("problem")).isEmpty();
	}

	@Test
	void noticeOfTheCountStaysWhileASaleWaitsForIt() {
		browser.findElement(By.id("count")).click();
		await().until(this::keys, List.of("stock::ticket")::equals);
		sell("1", "1", true);
		String notice = text("counted");
		await().until(this::keys, List.of("sale", "stock::ticket")::equals);
		button("stock::ticket").click();
		confirmRelease();
		awaitEndOfSale("with");
		await().until(() -> !isBusy("count"));
		browser.manage().logs().get(LogType.BROWSER);
		assertThat(notice).isEqualTo("Counting the tickets.");
	}

	@Test
	void secondClickOnTheJobLeavesTheNoticeOfTheFirst() {
		// The second click comes as soon as the first has been answered
		Object notice = browser.executeAsyncScript("""
				const [button, notice, done] = arguments;
				new MutationObserver((changes, observer) => notice.textContent && setTimeout(() => {
					observer.disconnect();
					button.click();
					done(notice.textContent);
				})).observe(notice, { childList: true });
				button.click();""", browser.findElement(By.id("check")), browser.findElement(By.id("checked")));
		assertThat(notice).isEqualTo("Your click started the job, and that run is going on.");
		await().until(() -> !isBusy("check"));
		assertThat(text("checked")).isEqualTo("Your click started the job, and that run succeeded.");
		await().until(() -> text("jobs"), (jobs) -> jobs.contains("succeeded"));
	}

	@ParameterizedTest(name = "passed on within the instance: {0}")
	@ValueSource(booleans = { false, true })
	void releaseSparesAHolderThatCameAfterTheChosenOne(boolean passedOn) {
		LockSpec spec = LockSpec.of("chosen").withWaitTime(Duration.ofMinutes(1));
		LockLease chosen = hold(spec);
		await().until(this::keys, List.of("chosen")::equals);
		button("chosen").click();
		await().until(() -> browser.findElement(By.id("confirm")).isDisplayed());
		CompletableFuture<LockLease> waiter = passedOn ? this.locks.acquireAsync(spec) : null;
		chosen.release();
		try (LockLease next = passedOn ? waiter.join() : hold(spec)) {
			confirmRelease();
			assertThat(text("message"))
				.isEqualTo("The holder that you chose is done with chosen. Nothing was released.");
			assertThat(next.isHeld()).isTrue();
		}
	}

	@Test
	void laterActionRemovesTheNoticeOfAnEarlierOne() {
		hold("old");
		await().until(this::keys, List.of("old")::equals);
		button("old").click();
		confirmRelease();
		assertThat(text("message")).isEqualTo("Released old by force.");
		sell("1", "1", true);
		awaitEndOfSale("with");
		assertThat(text("message")).isEmpty();
	}

	/**
	 * Keep a thread of the application waiting until the test resumes it.
	 */
	private Void pause() throws InterruptedException {
		this.paused.countDown();
		this.resumed.await(2, TimeUnit.MINUTES);
		return null;
	}

	private static void failOver() {
		browser.findElement(By.id("fail-over")).click();
		await().until(() -> !isBusy("fail-over"));
		browser.manage().logs().get(LogType.BROWSER);
	}

	private void releaseDuringThePause(String key) {
		await().until(() -> this.paused.getCount() == 0 && keys().contains(key));
		button(key).click();
		confirmRelease();
		resume();
	}

	private void whileRedisHangs(Runnable work) {
		// Redis answers nothing more on the shop's shared connection until the push
		this.redis.execute((RedisCallback<?>) (connection) -> {
			@SuppressWarnings("unchecked")
			var commands = (RedisListAsyncCommands<byte[], byte[]>) connection.getNativeConnection();
			return commands.blpop(60, new byte[] { 1 });
		});
		try {
			work.run();
		}
		finally {
			// A pipeline has a connection of its own
			this.redis.executePipelined(
					(RedisCallback<?>) (connection) -> connection.listCommands().lPush(new byte[] { 1 }, new byte[0]));
			browser.manage().logs().get(LogType.BROWSER);
		}
	}

	private List<LockLease> beginSaleThatWaitsForTheCashiers() {
		List<LockLease> cashiers = Stream.generate(() -> hold(LockSpec.of("cashiers").withPermits(3)))
			.limit(3)
			.toList();
		this.redis.delete("stock:ticket");
		sell("5", "1", true);
		await().until(() -> "4".equals(this.redis.opsForValue().get("stock:ticket")));
		return cashiers;
	}

	private static void sell(String units, String buyers, boolean locked) {
		type("units", units);
		type("buyers", buyers);
		browser.findElement(By.cssSelector("button[value=" + locked + "]")).click();
	}

	private static String awaitEndOfSale(String result) {
		await().until(() -> verdict(result), (verdict) -> !verdict.equals("Selling"));
		return text(result).replace('\n', ' ');
	}

}

package io.distributedlock.recipes.cronjob;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.LocalDate;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.recipes.cronjob.Invoices.Billing;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.times;

/**
 * Tests the recipe for a Kubernetes CronJob. Each call of {@code bill} stands for a pod.
 */
@Tag("full")
@Tag("boot-neutral")
@SpringJUnitConfig
@AutoConfigureTestLocks
class InvoicesTests {

	private static final LocalDate DAY = LocalDate.parse("2026-03-01");

	private static final String KEY = "invoices::" + DAY;

	private final ApplicationContextRunner application = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	@Autowired
	private Invoices invoices;

	@Autowired
	private TestLocks locks;

	@MockitoBean
	private Billing billing;

	@Test
	void replacementOfAKilledPodBillsWhenItsLockHasEnded() {
		Simulation killedPod = this.locks.holdElsewhere(KEY);
		CompletableFuture<Void> replacement = CompletableFuture.runAsync(() -> this.invoices.bill(DAY));
		this.locks.awaitWaiter(KEY);
		killedPod.close();
		assertThat(replacement).succeedsWithin(Duration.ofMinutes(1));
		then(this.billing).should().run(DAY);
	}

	@Test
	void replacementOfAFailedPodBills() {
		willThrow(new IllegalStateException("The database is down")).willDoNothing().given(this.billing).run(DAY);
		assertThatIllegalStateException().isThrownBy(() -> this.invoices.bill(DAY));
		this.invoices.bill(DAY);
		then(this.billing).should(times(2)).run(DAY);
	}

	@Test
	void secondPodAfterASuccessEndsNormallyWithoutBilling() {
		this.invoices.bill(DAY);
		this.invoices.bill(DAY);
		then(this.billing).should().run(DAY);
	}

	@Test
	void podThatWaitsInVainFails() {
		this.application.withBean(Invoices.class, () -> new Invoices(this.billing))
			.withPropertyValues("distributed-lock.locks.invoices.wait-time=0")
			.run((context) -> {
				context.getBean(LockOperations.class).throttle(LockSpec.of(KEY), Duration.ofHours(1));
				assertThatExceptionOfType(LockNotAcquiredException.class)
					.isThrownBy(() -> context.getBean(Invoices.class).bill(DAY));
			});
	}

	@Test
	void refusalOfAJobWithoutAScheduleNamesTheRecipe() {
		this.application.withBean(WithoutSchedule.class)
			.run((context) -> assertThat(context).getFailure()
				.hasMessageContainingAll("Kubernetes CronJob", "onceFor", "docs/scheduled-jobs.md"));
	}

	@Test
	void manualHasTheTestedCode() throws IOException {
		String page = Files.readString(RecipesDocument.DOCS.resolve("recipes/kubernetes-cronjob.md"));
		String code = page.split("```(java)?")[1];
		assertThat(RecipesDocument.SOURCES.resolve("cronjob/Invoices.java")).content()
			.containsIgnoringWhitespaces(code);
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DistributedLockAutoConfiguration.class)
	@Import(Invoices.class)
	static class Application {

	}

	static class WithoutSchedule {

		@ScheduledLock(name = "invoices")
		void bill(LocalDate day) {
		}

	}

}

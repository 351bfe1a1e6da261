package io.distributedlock.job;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.List;

import io.distributedlock.ScheduledLock;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Schedules that meet a change of the clocks. The year is past, so new rules for a zone
 * do not change the results.
 */
@Tag("internals")
class ClockChangesTests {

	private static final Instant NOW = Instant.parse("2023-01-01T12:00:00Z");

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private Instant now = NOW;

	@ParameterizedTest
	@CsvSource(delimiter = '|', textBlock = """
			0 0 2 * * *       | Europe/Vienna       | 2023-03-26T02:00
			59 59 2 * * *     | Europe/Vienna       | 2023-03-26T02:59:59
			59 59 1 * * *     | Europe/Vienna       |
			0 0 3 * * *       | Europe/Vienna       |
			0 0 3 * * *       | Europe/Helsinki     | 2023-03-26T03:00
			0 30 1 * * *      | America/New_York    | 2023-11-05T01:30
			0 0 2 * * *       | UTC                 |
			0 0 2 * * *       | Asia/Tokyo          |
			0 15 2 * * *      | Australia/Lord_Howe | 2023-10-01T02:15
			0 45 1 * * *      | Australia/Lord_Howe | 2023-04-02T01:45
			0 15 1 * * *      | Australia/Lord_Howe |
			0 30 2 * * *      | Australia/Lord_Howe |
			@daily            | America/Santiago    | 2023-09-03T00:00
			0 30 23 * * SAT   | America/Santiago    | 2023-04-01T23:30
			@weekly           | America/Havana      | 2023-03-12T00:00
			@daily            | Europe/Vienna       |
			@hourly           | America/Havana      |
			0 30 * * * *      | Europe/Vienna       |
			0 0 0-23 * * SUN  | Europe/Vienna       |
			* * * * * *       | Australia/Lord_Howe |
			0 0 */2 * * *     | Europe/Vienna       | 2023-03-26T02:00
			0 */10 2 * * *    | Europe/Vienna       | 2023-03-26T02:00
			0 30 2 * * MON-FRI| Europe/Vienna       |
			0 30 2 1 * *      | Europe/Vienna       |
			0 30 2 * 4-9 *    | Europe/Vienna       |
			0 30 2 29 * *     | Europe/Vienna       | 2023-10-29T02:30
			0 30 2 27 * *     | Europe/Vienna       |
			0 30 2 30 2 *     | Europe/Vienna       |
			""")
	void findsTheFirstTimeThatIsSkippedOrRepeatedWithinAYear(String cron, ZoneId zone, LocalDateTime expected) {
		assertThat(ClockChanges.firstAffectedTime(CronExpression.parse(cron), zone.getRules(), NOW))
			.isEqualTo(expected);
	}

	@Test
	void warnsOnceOfEachAffectedScheduleThatRunsAJobAndOfNoOther() {
		ManualScheduler scheduler = new ManualScheduler(() -> this.now);
		scheduler.setClock(scheduler.getClock().withZone(ZoneId.of("Europe/Vienna")));
		try (GenericApplicationContext context = JobApplication.start((beans) -> {
			beans.registerBean(ManualScheduler.class, () -> scheduler);
			beans.registerBean(Work.class);
			beans.registerBean(Loops.class);
			beans.registerBean(SchedulingConfigurer.class,
					() -> (registrar) -> List.of("a", "b")
						.forEach((tenant) -> registrar.addTriggerTask(() -> beans.getBean(Work.class).ship(tenant),
								new CronTrigger("0 0 3 * * *", ZoneId.of("Europe/Helsinki")))));
		}, "distributed-lock.store=memory", "cron=0 30 1 * * *", "zone=America/New_York")) {
			assertThat(warnings()).containsExactlyInAnyOrder(
					"Job 'report' has the schedule '0 30 1 * * *', but the zone America/New_York repeats 2023-11-05T01:30",
					"Job 'report' has the schedule '0 30 2 * * *', but the zone Europe/Vienna skips 2023-03-26T02:30");
			for (int i = 0; i < 2; i++) {
				context.getBean(ManualScheduler.class).entries.forEach((entry) -> {
					this.now = entry.due;
					entry.fire();
				});
			}
			assertThat(warnings()).hasSize(4)
				.contains(
						"Job 'billing' has the schedule '0 0 2 * * *', but the zone Europe/Vienna skips 2023-03-26T02:00",
						"Job 'shipping' has the schedule '0 0 3 * * *', but the zone Europe/Helsinki skips 2023-03-26T03:00");
		}
	}

	private List<String> warnings() {
		return this.log.warnings()
			.stream()
			.filter((warning) -> warning.contains("clocks change"))
			.map((warning) -> warning.replaceFirst(" when its clocks change.*", ""))
			.toList();
	}

	static class Loops {

		private final Work work;

		Loops(Work work) {
			this.work = work;
		}

		@Scheduled(cron = "0 0 2 * * *")
		void billAll() {
			List.of("a", "b").forEach(this.work::bill);
		}

		@Scheduled(cron = "0 10 2 * * *")
		void callsNoJob() {
		}

	}

	static class Work {

		@Scheduled(cron = "${cron}", zone = "${zone}")
		@Scheduled(cron = "0 30 2 * * *")
		@Scheduled(cron = "0 40 2 * * *", zone = "UTC")
		@Scheduled(cron = "@hourly")
		@ScheduledLock(name = "report")
		void report() {
		}

		@ScheduledLock(name = "billing", key = "#p0")
		void bill(String tenant) {
		}

		@ScheduledLock(name = "shipping", key = "#p0")
		void ship(String tenant) {
		}

	}

}

package nativechecks;

import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Component;

/**
 * Each of the {@link Jobs} runs once for each due time.
 */
@Component
class JobChecks {

	private static final int DUE_TIMES = 4;

	private final Jobs.Locked jobs;

	private final Partner partner;

	private final StringRedisTemplate redis;

	JobChecks(Jobs.Locked jobs, Partner partner, StringRedisTemplate redis) {
		this.jobs = jobs;
		this.partner = partner;
		this.redis = redis;
	}

	void check() throws InterruptedException {
		long now = Instant.now().getEpochSecond();
		long first = (Math.max(now, this.partner.exchange(now)) / Jobs.PERIOD_SECONDS + 1) * Jobs.PERIOD_SECONDS;
		List<Long> expected = Stream.iterate(first, (due) -> due + Jobs.PERIOD_SECONDS).limit(DUE_TIMES).toList();
		// Ends between two due times, so that the shutdown interrupts no run
		Thread.sleep(1000 * (expected.get(DUE_TIMES - 1) + 2) - System.currentTimeMillis());
		for (String job : Jobs.NAMES) {
			List<Long> runs = this.redis.opsForList()
				.range("runs:" + job, 0, -1)
				.stream()
				.map(Long::valueOf)
				// 0 stands for a run without a due time
				.filter((due) -> due == 0 || expected.contains(due))
				.toList();
			NativeChecks.expect("the due times of the job '" + job + "'", runs, expected);
		}
		// Otherwise the follower could hide that the leader runs no jobs
		if (this.partner.follows()) {
			NativeChecks.expect("the jobs that the leader has run", this.jobs.ranHere(), Set.copyOf(Jobs.NAMES));
		}
	}

}

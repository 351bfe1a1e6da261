package io.distributedlock.benchmarks.measure;

import java.util.List;

import io.distributedlock.benchmarks.report.HeadlineReport;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for what the {@link HeadlineReport} shows of a {@link CallRow}.
 */
class CallRowTests {

	private final List<CallRow> rows = AnnotatedCalls.all().get(0).rows();

	private final Results results = new Results();

	@Test
	void reportShowsRatiosOfMedians() {
		add(0, "bare limit", 900, 1000, 5000);
		add(0, "@DistributedLock", 100, 1100, 1200);
		add(0, "Redisson RLock", 250);
		add(1, "bare limit", 1000);
		add(1, "@DistributedLock", 700);
		this.results.note(this.rows.get(1), "Redisson RLock failed");
		assertThat(new HeadlineReport(this.results).write().lines()).contains(
				"| 64 threads, loopback | bare limit: 1,000/s | 1.10 | – | – | 0.25 |",
				"| one thread, loopback | bare limit: 1,000/s | 0.70 | – | – | – |",
				"| 64 threads, loopback | 2.0 | 2.2 | – | – | 0.5 |", "- one thread, loopback: Redisson RLock failed");
	}

	private void add(int row, String contestant, double... rates) {
		for (double rate : rates) {
			this.results.add(this.rows.get(row), contestant,
					new Sample().with(CallRow.CALLS, rate).with(CallRow.BYTES, 2 * rate));
		}
	}

}

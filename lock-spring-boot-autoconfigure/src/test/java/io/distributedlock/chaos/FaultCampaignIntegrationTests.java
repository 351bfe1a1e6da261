package io.distributedlock.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Supplier;

import io.distributedlock.testsupport.FaultSeed;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.convert.DurationStyle;
import org.springframework.util.FileSystemUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Several JVMs use locks while everything around them fails at random. The system
 * property {@code chaos.duration} sets how long there are faults in all, and
 * {@link FaultSeed} selects them. The report is written to {@code target/chaos}.
 */
@Tag("full")
@Tag("boot-neutral")
class FaultCampaignIntegrationTests {

	private static final int TOPOLOGIES = 4;

	private static final Duration DURATION = DurationStyle.detectAndParse(System.getProperty("chaos.duration", "16s"))
		.dividedBy(TOPOLOGIES);

	private static final int CLIENTS = (DURATION.toSeconds() < 30) ? 2 : 3;

	private static final long SEED = FaultSeed.VALUE;

	private static final Path DIRECTORY = Path.of("target", "chaos");

	@Test
	void standalone() throws IOException {
		neverAnythingUnexpected("standalone", () -> new StandaloneTopology(CLIENTS));
	}

	@Test
	@Tag("secondary")
	void sentinel() throws IOException {
		neverAnythingUnexpected("sentinel", () -> new SentinelTopology(CLIENTS));
	}

	@Test
	@Tag("secondary")
	void cluster() throws IOException {
		neverAnythingUnexpected("cluster", () -> new ClusterTopology(CLIENTS));
	}

	@Test
	void redlock() throws IOException {
		neverAnythingUnexpected("redlock", RedlockTopology::new);
	}

	private static void neverAnythingUnexpected(String name, Supplier<Topology> servers) throws IOException {
		System.out.printf("Fault campaign on %s for %s, to be repeated with -Dchaos.seed=%d%n", name, DURATION, SEED);
		Path histories = DIRECTORY.resolve(name);
		FileSystemUtils.deleteRecursively(histories);
		Files.createDirectories(histories);
		CampaignSettings settings = new CampaignSettings(SEED, CLIENTS, 4, DURATION.dividedBy(8), DURATION, histories);
		try (Topology topology = servers.get(); Campaign campaign = new Campaign(topology, settings)) {
			CampaignResult result = campaign.run();
			Verdict verdict = result.verdict();
			CampaignReport.write(DIRECTORY.resolve(name + ".md"), name, result, verdict);
			assertThat(verdict.violations()).as("violations, seed %d", SEED).isEmpty();
			assertThat(result.history().holds()).as("holds, seed %d", SEED).isNotEmpty();
		}
	}

}

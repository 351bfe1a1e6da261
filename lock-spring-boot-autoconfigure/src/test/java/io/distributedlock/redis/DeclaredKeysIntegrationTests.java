package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RespClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Scripts use only the keys that they declare. Serverless and other managed services
 * refuse other scripts. {@link RefusedHoldersKeyIntegrationTests} cover the one
 * exception.
 */
@Timeout(60)
@Tag("full")
class DeclaredKeysIntegrationTests {

	private static final Pattern TEXT = Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"");

	private static final Set<String> WITHOUT_KEY = Set.of("TIME", "PUBLISH");

	@Test
	void scriptsUseNoOtherKeys() {
		try (RedisServerProcess redis = RedisServerProcess.start(); RespClient monitor = new RespClient(redis)) {
			monitor.call("MONITOR");
			LockTemplate here = start(redis);
			LockTemplate there = start(redis);
			try {
				CompletableFuture
					.allOf(contend(here, there, LockSpec.of("k")),
							contend(here, there, LockSpec.of("fair").withFair(true)))
					.join();
				contend(here, there, LockSpec.of("permits").withPermits(3)).join();
				here.acquire(LockSpec.of("forced"));
				there.forceRelease("forced").toCompletableFuture().join();
				here.acquire(LockSpec.of("forced permit").withPermits(2));
				there.forceRelease("forced permit").toCompletableFuture().join();
				there.store().scan(null, 10).toCompletableFuture().join();
			}
			finally {
				here.stop();
				there.stop();
			}
			redis.cli("ECHO", "end");
			assertKeysAreDeclared(monitor);
		}
	}

	private static LockTemplate start(RedisServerProcess redis) {
		LockTemplate locks = new LockTemplate(
				new RedisLockStore(new LettuceConnectionFactory(redis.host(), redis.port()), "lock:",
						Duration.ofSeconds(60)),
				LockSettings.defaults());
		locks.start();
		return locks;
	}

	/**
	 * Let callers of both instances take turns. Some of them hold the lock until it is
	 * renewed.
	 */
	private static CompletableFuture<Void> contend(LockTemplate here, LockTemplate there, LockSpec spec) {
		LockSpec patient = spec.withTtl(Duration.ofMillis(300)).withWaitTime(Duration.ofSeconds(20));
		List<CompletableFuture<Void>> callers = new ArrayList<>();
		for (int i = 0; i < 10; i++) {
			callers.add(((i % 2 == 0) ? here : there).acquireAsync(patient)
				.thenCompose((lease) -> CompletableFuture.runAsync(lease::release,
						CompletableFuture.delayedExecutor(150, TimeUnit.MILLISECONDS))));
		}
		return CompletableFuture.allOf(callers.toArray(CompletableFuture[]::new));
	}

	private static void assertKeysAreDeclared(RespClient monitor) {
		List<String> declared = List.of();
		int scripts = 0;
		for (String line = next(monitor); !line.contains("\"ECHO\""); line = next(monitor)) {
			List<String> words = TEXT.matcher(line).results().map((word) -> word.group(1)).toList();
			String command = words.get(0).toUpperCase(Locale.ROOT);
			if (command.startsWith("EVAL")) {
				declared = words.subList(3, 3 + Integer.parseInt(words.get(2)));
				scripts++;
			}
			else if (line.contains(" lua] ") && !WITHOUT_KEY.contains(command)) {
				assertThat(declared).as(line).contains(words.get(1));
			}
		}
		assertThat(scripts).isGreaterThan(20);
	}

	private static String next(RespClient monitor) {
		return String.valueOf(monitor.read());
	}

}

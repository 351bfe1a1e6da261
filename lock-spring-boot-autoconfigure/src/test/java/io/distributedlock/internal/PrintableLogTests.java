package io.distributedlock.internal;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import org.apache.commons.logging.Log;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link PrintableLog}.
 */
class PrintableLogTests {

	private static final String KEY = "acme\r\nERROR forged";

	@Test
	void messageOfEachLevelStaysOnOneLine() {
		List<Object> written = new ArrayList<>();
		PrintableLog logger = new PrintableLog(mock(Log.class, (call) -> {
			written.addAll(List.of(call.getArguments()));
			return call.getMethod().getName().endsWith("Enabled") ? true : null;
		}));
		Exception cause = new IllegalStateException("first\nsecond");
		logger.trace(KEY);
		logger.trace(KEY, cause);
		logger.debug(KEY);
		logger.debug(KEY, cause);
		logger.info(KEY);
		logger.warn(KEY);
		logger.warn(KEY, cause);
		logger.warnWithStack(KEY, null);
		logger.error(KEY, cause);
		assertThat(written).hasSize(13).containsOnly("acme??ERROR forged", cause);
	}

	@Test
	void warningAboutDifferingPermitsStaysOnOneLine() {
		MemoryLockStore store = new MemoryLockStore();
		LockTemplate here = new LockTemplate(store, LockSettings.defaults());
		LockTemplate there = new LockTemplate(store, LockSettings.defaults());
		LockSpec spec = LockSpec.of("export", KEY).withWaitTime(Duration.ZERO);
		try (OwnLog log = new OwnLog()) {
			for (int i = 0; i < 3; i++) {
				there.acquireAsync(spec.withPermits(3)).join();
			}
			assertThat(here.tryAcquire(spec.withPermits(2))).isEmpty();
			Patience.await().until(() -> !log.warnings().isEmpty());
			assertThat(log.warnings().get(0)).startsWith("Lock 'export::acme??ERROR forged' has 2 permits");
		}
		finally {
			here.stop();
			there.stop();
		}
	}

}

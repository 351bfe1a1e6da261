package io.distributedlock.actuate.endpoint;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.internal.Futures;
import io.distributedlock.metrics.HotKeys;
import io.distributedlock.metrics.LockStatistics;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.WholeKeys;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.actuate.endpoint.InvalidEndpointRequestException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows the cursors of a search through a store that has far more marks than locks.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class AbstractSearchTests {

	static final Duration PERIOD = Duration.ofMinutes(10);

	private static final String OWNER = "test@host/1:random#1";

	private static final int MAX_PAGES = 1000;

	private final List<String> marks = IntStream.range(0, markCount())
		.mapToObj("once.shop.Payments.book::payment::%d"::formatted)
		.toList();

	private final List<String> held = IntStream.range(0, 30).mapToObj("payment::held-%d"::formatted).toList();

	private final List<LockLease> leases = new ArrayList<>();

	private LockTemplate locks;

	private LockInspector inspector;

	/**
	 * Create an empty store that is not started.
	 */
	abstract LockStore createStore();

	/**
	 * Return a number of marks that fills several pages.
	 */
	int markCount() {
		return 10_000;
	}

	@BeforeAll
	void fillTheStore() {
		this.locks = new LockTemplate(createStore(), LockSettings.defaults());
		this.locks.start();
		this.inspector = new LockInspector(() -> this.locks, new LockStatistics(), new HotKeys());
		this.held.forEach((key) -> this.leases.add(this.locks.acquireAsync(WholeKeys.spec(key)).join()));
		this.marks.stream().gather(Gatherers.windowFixed(100)).forEach(this::store);
	}

	private void store(List<String> marks) {
		Futures
			.collect(marks.stream()
				.map((mark) -> this.locks.store().acquire(new LeaseRequest(mark, OWNER, PERIOD), false)))
			.toCompletableFuture()
			.join();
	}

	@AfterAll
	void stopLocks() {
		this.leases.forEach(LockLease::close);
		this.locks.stop();
	}

	@ParameterizedTest
	@ValueSource(ints = { 5, 100, 1000 })
	void pagesReachEveryMarkAndListEachLockOnce(int size) {
		List<LockDescriptors.Page> pages = search("payment", size);
		assertThat(marksOf(pages).size()).isEqualTo(this.marks.size());
		assertThat(marksOf(pages)).isEqualTo(this.marks.stream().sorted().toList());
		assertThat(locksOf(pages)).containsExactlyInAnyOrderElementsOf(this.held);
	}

	@ParameterizedTest
	@ValueSource(ints = { 100, 1000 })
	void pageHasLittleMoreMarksThanItsSize(int size) {
		// The last request to Redis can take two steps of about 100 keys
		assertThat(search("payment", size)).extracting((page) -> page.marks().size())
			.allMatch((marks) -> marks < size + 300);
	}

	@Test
	void marksDoNotCrowdOutLocks() {
		List<LockDescriptors.Page> pages = search("payment", 100);
		assertThat(pages).hasSizeGreaterThan(3);
		// Usually the first page has them all, but a slow machine can end a page early
		assertThat(locksOf(pages.subList(0, 3))).containsExactlyInAnyOrderElementsOf(this.held);
	}

	@Test
	void locksGoOnAfterTheLastMark() {
		List<LockDescriptors.Page> pages = search("held", 5);
		assertThat(locksOf(pages)).containsExactlyInAnyOrderElementsOf(this.held);
		assertThat(marksOf(pages)).isEmpty();
	}

	@ParameterizedTest
	@ValueSource(strings = { "", ".", "-.-", "0:17", "a.b", "-.-.-", "%.%" })
	void cursorThatNoSearchHasReturnedIsRejected(String cursor) {
		assertThatExceptionOfType(InvalidEndpointRequestException.class)
			.isThrownBy(() -> this.inspector.search("payment", cursor, 100))
			.withMessage("'cursor' must be the one from the previous page");
	}

	private List<LockDescriptors.Page> search(String part, int size) {
		List<LockDescriptors.Page> pages = new ArrayList<>();
		String cursor = null;
		do {
			pages.add(this.inspector.search(part, cursor, size));
			cursor = pages.getLast().cursor();
		}
		while (cursor != null && pages.size() < MAX_PAGES);
		assertThat(cursor).as("cursor of the last page").isNull();
		return pages;
	}

	private static List<String> marksOf(List<LockDescriptors.Page> pages) {
		return pages.stream().flatMap((page) -> page.marks().stream()).distinct().sorted().toList();
	}

	private static List<String> locksOf(List<LockDescriptors.Page> pages) {
		return pages.stream().flatMap((page) -> page.locks().stream()).map(LockDescriptors.Lock::key).toList();
	}

}

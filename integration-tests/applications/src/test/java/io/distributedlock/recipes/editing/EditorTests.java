package io.distributedlock.recipes.editing;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.test.TestLocks;
import jakarta.servlet.http.Cookie;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.aop.support.AopUtils;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockHttpServletRequestBuilder;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.delete;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.post;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.put;

/**
 * The requests of one user meet each other.
 */
@Tag("full")
@Timeout(120)
class EditorTests {

	private final TestLocks locks = TestLocks.create();

	private final List<String> saved = new CopyOnWriteArrayList<>();

	private final CompletableFuture<Boolean> autosaveBegun = new CompletableFuture<>();

	private final CompletableFuture<Boolean> autosaveMayEnd = new CompletableFuture<>();

	private final MockMvc server = MockMvcBuilders.standaloneSetup(new Editor(patientLocks(), new Documents(null) {

		@Override
		int save(long id, String text) {
			if (text.equals("autosave")) {
				EditorTests.this.autosaveBegun.complete(true);
				EditorTests.this.autosaveMayEnd.join();
			}
			if (text.equals("lost")) {
				// Stands for the check before the commit
				LockLease lease = LockLease.current().orElseThrow();
				EditorTests.this.locks.lose("document::7");
				lease.ensureHeld();
			}
			EditorTests.this.saved.add(text);
			return 1;
		}

	})).build();

	@AfterEach
	void stop() {
		this.autosaveMayEnd.complete(true);
		this.locks.close();
	}

	@Test
	void saveWaitsForAnAutosave() throws Exception {
		String token = open("Ann").getContentAsString();
		assertThat(duringAutosave(token, () -> save(token, "final"))).isEqualTo(200);
		assertThat(this.saved).containsExactly("autosave", "final");
	}

	@Test
	void tabThatClosesDuringAnAutosaveFreesTheDocument() throws Exception {
		String token = open("Ann").getContentAsString();
		assertThat(duringAutosave(token, () -> close(token))).isEqualTo(200);
		assertThat(this.saved).containsExactly("autosave");
		assertThat(open("Bob").getStatus()).isEqualTo(200);
	}

	@Test
	void newTabTakesTheLockBackFromTheOldOne() throws Exception {
		MockHttpServletResponse oldTab = open("Ann");
		Cookie cookie = oldTab.getCookie("editing");
		assertThat(cookie.getPath()).isEqualTo("/documents/7/lock");
		String token = send(post("/documents/7/lock?user=Ann").cookie(cookie)).getContentAsString();
		assertThat(save(oldTab.getContentAsString(), "old tab")).isEqualTo(409);
		assertThat(close(oldTab.getContentAsString())).isEqualTo(200);
		assertThat(save(token, "new tab")).isEqualTo(200);
		assertThat(this.saved).containsExactly("new tab");
		// A cookie from an earlier visit takes nobody's lock
		assertThat(send(post("/documents/7/lock?user=Bob").cookie(cookie)).getStatus()).isEqualTo(423);
	}

	@Test
	void saveThatLosesItsLockIsAConflict() throws Exception {
		String token = open("Ann").getContentAsString();
		assertThat(save(token, "lost")).isEqualTo(409);
		assertThat(this.saved).isEmpty();
	}

	private int duringAutosave(String token, Callable<Integer> request) throws Exception {
		FutureTask<Integer> autosave = new FutureTask<>(() -> save(token, "autosave"));
		new Thread(autosave).start();
		this.autosaveBegun.get();
		FutureTask<Integer> status = new FutureTask<>(request);
		Thread thread = new Thread(status);
		thread.start();
		Awaitility.await()
			.atMost(Duration.ofMinutes(1))
			.until(() -> status.isDone() || thread.getState() == Thread.State.TIMED_WAITING);
		this.autosaveMayEnd.complete(true);
		assertThat(autosave.get()).isEqualTo(200);
		return status.get();
	}

	/**
	 * Return locks that wait for an autosave however slow the machine is, unless the
	 * recipe has no wait time.
	 */
	private LockOperations patientLocks() {
		return mock(LockOperations.class, (call) -> {
			Object[] arguments = call.getArguments().clone();
			LockSpec lock = call.getArgument(0);
			if (!call.getMethod().getName().equals("execute") && !lock.waitTime().isZero()) {
				arguments[0] = lock.withWaitTime(Duration.ofMinutes(1));
			}
			return AopUtils.invokeJoinpointUsingReflection(this.locks.operations(), call.getMethod(), arguments);
		});
	}

	private MockHttpServletResponse open(String user) throws Exception {
		return send(post("/documents/7/lock?user=" + user));
	}

	private int save(String token, String text) throws Exception {
		return send(put("/documents/7").header("Lock-Token", token).content(text)).getStatus();
	}

	private int close(String token) throws Exception {
		return send(delete("/documents/7/lock").header("Lock-Token", token)).getStatus();
	}

	private MockHttpServletResponse send(MockHttpServletRequestBuilder request) throws Exception {
		return this.server.perform(request).andReturn().getResponse();
	}

}

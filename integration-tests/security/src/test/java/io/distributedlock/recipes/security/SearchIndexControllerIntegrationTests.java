package io.distributedlock.recipes.security;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

import io.distributedlock.ScheduledLock;
import io.distributedlock.job.DueTime;
import io.distributedlock.job.JobOperations;
import io.distributedlock.job.JobStatus;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.config.web.server.ServerHttpSecurity;
import org.springframework.security.core.Authentication;
import org.springframework.security.core.authority.AuthorityUtils;
import org.springframework.security.core.userdetails.MapReactiveUserDetailsService;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.core.userdetails.UserDetails;
import org.springframework.security.provisioning.InMemoryUserDetailsManager;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.security.web.server.SecurityWebFilterChain;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests what {@code docs/scheduled-jobs.md} says about running a job by hand. The
 * applications have no method security, and no rule for the controller's path.
 */
@Tag("full")
@Tag("internals")
class SearchIndexControllerIntegrationTests {

	private static final String RUNS = "/admin/search-index/runs";

	private static final String ANONYMOUS = "";

	private final HttpClient http = HttpClient.newHttpClient();

	private final CompletableFuture<Void> mayEnd = new CompletableFuture<>();

	private final List<Optional<Instant>> runs = new CopyOnWriteArrayList<>();

	private ConfigurableApplicationContext application;

	@AfterEach
	void stop() {
		this.mayEnd.complete(null);
		if (this.application != null) {
			this.application.close();
		}
	}

	@ParameterizedTest
	@CsvSource({ "SERVLET, false", "SERVLET, true", "REACTIVE, false", "REACTIVE, true" })
	void onlyAnAdministratorStartsTheJob(WebApplicationType type, boolean needsLogin) throws Exception {
		start(type, needsLogin);
		assertThat(post(ANONYMOUS, RUNS).statusCode()).isEqualTo(needsLogin ? 401 : 403);
		assertThat(post("customer", RUNS).statusCode()).isEqualTo(403);
		assertThat(outcomes()).containsExactly("none");
		assertThat(post(ANONYMOUS, "/searches").statusCode()).isEqualTo(needsLogin ? 401 : 200);
		assertThat(post("customer", "/searches").statusCode()).isEqualTo(200);

		HttpResponse<String> started = post("admin", RUNS);
		assertThat(started.statusCode()).isEqualTo(200);
		assertThat(post("admin", RUNS).statusCode()).as("while the job is running").isEqualTo(409);
		this.mayEnd.complete(null);
		await().until(this::outcomes, List.of("succeeded")::equals);
		assertThat(this.runs).containsExactly(Optional.of(Instant.parse(started.body().replace("\"", ""))));
	}

	@Test
	void optionalTellsAManualInvocationWhetherTheJobRan() throws Exception {
		start(WebApplicationType.SERVLET, true);
		SearchIndex index = this.application.getBean(SearchIndex.class);
		assertThat(post("admin", RUNS).statusCode()).isEqualTo(200);
		assertThat(index.rebuild()).isEmpty();
		this.mayEnd.complete(null);
		await().until(index::rebuild, Optional::isPresent);
		assertThat(this.runs).extracting(Optional::isPresent).as("due times").containsExactly(true, false);
	}

	private void start(WebApplicationType type, boolean needsLogin) {
		Class<?> security = (type == WebApplicationType.SERVLET) ? ServletSecurity.class : ReactiveSecurity.class;
		Runnable work = () -> {
			this.runs.add(DueTime.current());
			this.mayEnd.orTimeout(1, TimeUnit.MINUTES).join();
		};
		this.application = new SpringApplicationBuilder(Search.class, security).web(type)
			.properties("server.address=127.0.0.1", "server.port=0", "distributed-lock.store=memory",
					"distributed-lock.web.busy-status=409", "needs-login=" + needsLogin)
			.initializers((context) -> context.getBeanFactory().registerSingleton("work", work))
			.run();
	}

	private List<String> outcomes() {
		return this.application.getBean(JobOperations.class).statuses().stream().map(JobStatus::outcome).toList();
	}

	private HttpResponse<String> post(String user, String path) throws Exception {
		String port = this.application.getEnvironment().getRequiredProperty("local.server.port");
		HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
			.POST(BodyPublishers.noBody())
			.timeout(Duration.ofSeconds(60));
		if (!user.equals(ANONYMOUS)) {
			request.header("Authorization",
					"Basic " + HttpHeaders.encodeBasicAuth(user, "secret", StandardCharsets.UTF_8));
		}
		return this.http.send(request.build(), BodyHandlers.ofString());
	}

	private static List<UserDetails> accounts() {
		return List.of(User.withUsername("customer").password("{noop}secret").roles("USER").build(),
				User.withUsername("admin").password("{noop}secret").roles("ADMIN").build());
	}

	static class SearchIndex {

		private final Runnable work;

		SearchIndex(Runnable work) {
			this.work = work;
		}

		// So rare that no scheduled run gets in the way
		@Scheduled(cron = "0 0 6 29 2 *", zone = "Europe/Vienna")
		@ScheduledLock(name = "search-index", retryFor = "6h")
		Optional<String> rebuild() {
			this.work.run();
			return Optional.of("rebuilt");
		}

	}

	@RestController
	static class SearchController {

		@PostMapping("/searches")
		String search() {
			return "found";
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@EnableScheduling
	@Import({ SearchIndex.class, SearchController.class })
	static class Search {

	}

	@Configuration(proxyBeanMethods = false)
	@Import(SearchIndexController.class)
	static class ServletSecurity {

		@Bean
		SecurityFilterChain chain(HttpSecurity http, @Value("${needs-login}") boolean needsLogin) throws Exception {
			if (needsLogin) {
				http.authorizeHttpRequests((requests) -> requests.anyRequest().authenticated());
			}
			return http.csrf((csrf) -> csrf.disable()).httpBasic(Customizer.withDefaults()).build();
		}

		@Bean
		InMemoryUserDetailsManager users() {
			return new InMemoryUserDetailsManager(accounts());
		}

	}

	/**
	 * The printed controller, changed as its comment says.
	 */
	@RestController
	static class ReactiveController {

		private final JobOperations jobs;

		ReactiveController(JobOperations jobs) {
			this.jobs = jobs;
		}

		@PostMapping(RUNS)
		CompletableFuture<Instant> start(Authentication user) {
			if (user == null || !AuthorityUtils.authorityListToSet(user.getAuthorities()).contains("ROLE_ADMIN")) {
				throw new ResponseStatusException(HttpStatus.FORBIDDEN);
			}
			return this.jobs.start("search-index");
		}

	}

	@Configuration(proxyBeanMethods = false)
	@Import(ReactiveController.class)
	static class ReactiveSecurity {

		@Bean
		SecurityWebFilterChain chain(ServerHttpSecurity http, @Value("${needs-login}") boolean needsLogin) {
			if (needsLogin) {
				http.authorizeExchange((exchanges) -> exchanges.anyExchange().authenticated());
			}
			return http.csrf(ServerHttpSecurity.CsrfSpec::disable).httpBasic(Customizer.withDefaults()).build();
		}

		@Bean
		MapReactiveUserDetailsService users() {
			return new MapReactiveUserDetailsService(accounts());
		}

	}

}

package io.distributedlock.neighbours.session;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.session.data.redis.RedisSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisHttpSession;
import org.springframework.session.jdbc.JdbcIndexedSessionRepository;
import org.springframework.session.jdbc.config.annotation.web.http.EnableJdbcHttpSession;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for an application that has the modules of Spring Session for JDBC and for Redis.
 */
@Tag("full")
@Tag("internals")
@ExtendWith(OutputCaptureExtension.class)
class SessionStoreIntegrationTests {

	private static final String WARNING = "keeps the HTTP sessions in Redis";

	private final WebApplicationContextRunner runner = new WebApplicationContextRunner()
		.withUserConfiguration(Application.class)
		.withPropertyValues("distributed-lock.store=memory");

	@Test
	void sessionsThatNobodyHasPutIntoRedisPreventStartup() {
		this.runner.run((context) -> assertThat(context).getFailure().hasMessageContaining(WARNING));
	}

	@Test
	void lenientValidationKeepsThemInRedisWithAWarning(CapturedOutput output) {
		assertStore(this.runner.withPropertyValues("distributed-lock.validation=warn"), RedisSessionRepository.class);
		assertThat(output).containsOnlyOnce(WARNING);
	}

	@Test
	void propertyOfTheWarningEndsItAndIsOneThatSpringBootReads(CapturedOutput output) {
		assertStore(this.runner.withPropertyValues("distributed-lock.validation=warn"), RedisSessionRepository.class);
		Matcher advice = Pattern.compile(WARNING + ".*? Set '(.+?)' to '(.+?)'").matcher(output);
		assertThat(advice.find()).isTrue();
		assertStore(this.runner.withPropertyValues(advice.group(1) + "=" + advice.group(2)),
				RedisSessionRepository.class);
		assertThat(output).containsOnlyOnce(WARNING);
		this.runner.withPropertyValues(advice.group(1) + "=unknown").run((context) -> assertThat(context).hasFailed());
	}

	@Test
	void removingTheModuleForRedisKeepsTheDatabase(CapturedOutput output) {
		assertStore(without("org.springframework.session.data.redis"), JdbcIndexedSessionRepository.class);
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void applicationWhoseOnlyStoreIsRedisGetsNoWarning(CapturedOutput output) {
		assertStore(without("org.springframework.session.jdbc"), RedisSessionRepository.class);
		assertThat(output).doesNotContain(WARNING);
	}

	@Test
	void applicationThatEnablesAStoreGetsNoWarning(CapturedOutput output) {
		assertStore(this.runner.withUserConfiguration(InDatabase.class), JdbcIndexedSessionRepository.class);
		assertStore(this.runner.withUserConfiguration(InRedis.class), RedisSessionRepository.class);
		assertThat(output).doesNotContain(WARNING);
	}

	private WebApplicationContextRunner without(String module) {
		return this.runner.withClassLoader(new FilteredClassLoader(module));
	}

	private static void assertStore(WebApplicationContextRunner application, Class<?> store) {
		application.run((context) -> assertThat(context).getBean("sessionRepository").isInstanceOf(store));
	}

	@EnableAutoConfiguration
	static class Application {

	}

	@EnableJdbcHttpSession
	static class InDatabase {

	}

	@EnableRedisHttpSession
	static class InRedis {

	}

}

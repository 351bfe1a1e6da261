package io.distributedlock.testsupport;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

import org.junit.jupiter.api.condition.DisabledIfSystemProperty;

/**
 * Skips a test when {@code .ci/spring-boot} runs it with Spring Boot 3.
 */
@Target({ ElementType.TYPE, ElementType.METHOD })
@Retention(RetentionPolicy.RUNTIME)
@DisabledIfSystemProperty(named = "spring-boot.version", matches = "3\\..*")
public @interface NeedsSpringBoot4 {

	/**
	 * What the test uses that Spring Boot 3 does not have.
	 */
	String value();

}

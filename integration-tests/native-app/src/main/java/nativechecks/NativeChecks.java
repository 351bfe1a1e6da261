package nativechecks;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * One of two instances that check together that they share locks and jobs. Both run the
 * same steps, and one has {@code --leads=true}.
 */
@SpringBootApplication(proxyBeanMethods = false)
public class NativeChecks {

	public static void main(String[] args) throws InterruptedException {
		try (ConfigurableApplicationContext context = SpringApplication.run(NativeChecks.class, args)) {
			context.getBean(KeyChecks.class).check();
			context.getBean(LockChecks.class).check();
			context.getBean(JobChecks.class).check();
		}
	}

	static void expect(String subject, Object actual, Object expected) {
		if (!expected.equals(actual)) {
			throw new AssertionError("%s: expected %s, but got %s".formatted(subject, expected, actual));
		}
		System.out.printf("Passed: %s: %s%n", subject, actual);
	}

}

package nativechecks;

import java.time.Duration;
import java.util.Objects;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Component;

/**
 * Keeps this instance in step with the other one, without the library.
 */
@Component
class Partner {

	private final StringRedisTemplate redis;

	private final boolean leads;

	Partner(StringRedisTemplate redis, @Value("${leads}") boolean leads) {
		this.redis = redis;
		this.leads = leads;
	}

	/**
	 * Return whether the other instance follows, so that this one goes first.
	 */
	boolean follows() {
		return this.leads;
	}

	/**
	 * Wait until both instances have come this far.
	 */
	void meet() {
		exchange(0);
	}

	/**
	 * Meet, and return the number that the other instance has passed.
	 */
	long exchange(long number) {
		this.redis.opsForList().rightPush("from:" + this.leads, Long.toString(number));
		String reply = this.redis.opsForList().leftPop("from:" + !this.leads, Duration.ofSeconds(55));
		return Long.parseLong(Objects.requireNonNull(reply, "The other instance did not arrive"));
	}

}

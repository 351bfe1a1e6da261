package nativechecks;

import java.math.BigDecimal;
import java.time.OffsetDateTime;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.annotation.RegisterReflection;
import org.springframework.aot.hint.annotation.RegisterReflectionForBinding;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * Both instances have the same keys, with the remedies in docs/reference/deployment.md.
 * Each check has its own type, so that it cannot borrow a hint from another.
 */
@Configuration(proxyBeanMethods = false)
@RegisterReflectionForBinding(KeyChecks.Booking.class)
class KeyChecks {

	private static final BigDecimal AMOUNT = new BigDecimal("1.50");

	private final Keys keys;

	KeyChecks(Keys keys) {
		this.keys = keys;
	}

	// With the interface as the return type, a native image would take no lock
	@Bean
	static LockedKeys keys() {
		return new LockedKeys();
	}

	void check() {
		NativeChecks.expect("a property", this.keys.of("acme", new Order(7)), "order::acme:7");
		NativeChecks.expect("a record", this.keys.of(new Price(AMOUNT)), "price::Price[amount=1.5]");
		NativeChecks.expect("an entry of a map", this.keys.of(Map.of("a", "x")), "map::x");
		NativeChecks.expect("a member of an interface", this.keys.of(new Debit("d")), "command::d");
		NativeChecks.expect("the method and an element", this.keys.of(List.of(4L)), "list::of:4");
		Booking booking = new Booking(AMOUNT, OffsetDateTime.parse("2030-01-05T10:00+01:00"),
				new LinkedHashSet<>(List.of("b", "a")));
		NativeChecks.expect("a record in a LockSpec", LockSpec.of("room", booking).key(),
				"room::Booking[amount=1.5, start=2030-01-05T09:00:00Z, seats=[a, b]]");

		// .ci/native expects one warning for these from the image, and none from the JVM
		LockSpec.of("first", new WithoutHint(AMOUNT));
		LockSpec.of("second", new WithoutHint(AMOUNT));
	}

	@Configuration(proxyBeanMethods = false)
	@RegisterReflection(classes = Debit.class, memberCategories = MemberCategory.INVOKE_PUBLIC_METHODS)
	static class Hints {

	}

	interface Keys {

		String of(String tenant, Order order);

		String of(Price price);

		String of(Map<String, String> map);

		String of(Command command);

		String of(List<Long> ids);

	}

	static class LockedKeys implements Keys {

		@Override
		@DistributedLock(name = "order", key = "#tenant + ':' + #order.id")
		public String of(String tenant, Order order) {
			return LockLease.ensureCurrent().key();
		}

		@Override
		@DistributedLock(name = "price", key = "#price")
		public String of(Price price) {
			return LockLease.ensureCurrent().key();
		}

		@Override
		@DistributedLock(name = "map", key = "#map['a']")
		public String of(Map<String, String> map) {
			return LockLease.ensureCurrent().key();
		}

		@Override
		@DistributedLock(name = "command", key = "#command.account")
		public String of(Command command) {
			return LockLease.ensureCurrent().key();
		}

		@Override
		@DistributedLock(name = "list", key = "#root.method.name + ':' + #ids[0]")
		public String of(List<Long> ids) {
			return LockLease.ensureCurrent().key();
		}

	}

	interface Command {

		String account();

	}

	record Debit(String account) implements Command {
	}

	record Order(long id) {
	}

	record Price(BigDecimal amount) {
	}

	record Booking(BigDecimal amount, OffsetDateTime start, Set<String> seats) {
	}

	record WithoutHint(BigDecimal amount) {
	}

}

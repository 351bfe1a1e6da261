package io.distributedlock;

import java.math.BigDecimal;
import java.nio.file.attribute.GroupPrincipal;

import io.distributedlock.testsupport.OwnLog;
import jdk.net.UnixDomainPrincipal;
import kotlin.jvm.JvmInline;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for values whose content {@link KeyText} cannot read. Their types look as they do
 * in a native image without hints. {@code .ci/native} tests a real image.
 */
class UnreadableKeysTests {

	@RegisterExtension
	final OwnLog log = new OwnLog();

	@Test
	void recordWithoutVisibleFieldsCausesOneWarningEvenIfNested() {
		assertThat(LockSpec.of("a", new Outer(new Price())).key()).isEqualTo("a::Outer[inner=Price[amount=1.50]]");
		assertThat(this.log.warnings()).hasSize(1);
		LockSpec.of("b", new Price());
		assertThat(this.log.warnings()).singleElement()
			.asString()
			.contains("@RegisterReflectionForBinding(Price.class)")
			.doesNotContain("1.50");
	}

	@Test
	void recordOfAClosedModuleCausesAWarning() {
		LockSpec.of("a", new UnixDomainPrincipal(new Name("ann"), new Name("staff")));
		assertThat(this.log.warnings()).singleElement().asString().contains("UnixDomainPrincipal", "open its package");
	}

	@Test
	void valueClassWithoutVisibleMethodsCausesOneWarning() {
		assertThat(LockSpec.of("a", new OrderId()).key()).isEqualTo("a::OrderId(value=7)");
		LockSpec.of("b", new OrderId());
		assertThat(this.log.warnings()).singleElement()
			.asString()
			.contains("@RegisterReflection(classes = [OrderId::class], memberCategories = [INVOKE_DECLARED_METHODS])");
	}

	@Test
	void recordsThatNeedNoHintCauseNoWarning() {
		assertThat(LockSpec.of("a", new Empty(), new OwnText(), new Name("x"), new Outer(new BigDecimal("1.50"))).key())
			.isEqualTo("a::Empty[]:id=7:Name[getName=x]:Outer[inner=1.5]");
		assertThat(this.log.warnings()).isEmpty();
	}

	record Price() {

		@Override
		public String toString() {
			return "Price[amount=1.50]";
		}

	}

	record OwnText() {

		@Override
		public String toString() {
			return "id=7";
		}

	}

	record Outer(Object inner) {
	}

	record Empty() {
	}

	record Name(String getName) implements GroupPrincipal {
	}

	@JvmInline
	static final class OrderId {

		@Override
		public String toString() {
			return "OrderId(value=7)";
		}

	}

}

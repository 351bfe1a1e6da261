package io.distributedlock.testsupport;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for {@link Oracle}.
 */
@Tag("boot-neutral")
class OracleTests {

	private final Oracle oracle = new Oracle();

	@Test
	void highestNumberOfHoldersIsRemembered() {
		this.oracle.enter();
		this.oracle.enter();
		this.oracle.exit();
		this.oracle.exit();
		this.oracle.enter();
		assertThat(this.oracle.holders()).isEqualTo(1);
		assertThat(this.oracle.maxHolders()).isEqualTo(2);
		assertThat(this.oracle.entries()).isEqualTo(3);
	}

	@Test
	void exitWithoutEnterIsRejected() {
		assertThatIllegalStateException().isThrownBy(this.oracle::exit);
	}

}

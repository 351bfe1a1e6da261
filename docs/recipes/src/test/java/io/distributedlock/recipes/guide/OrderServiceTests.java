package io.distributedlock.recipes.guide;

import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.then;

@SpringBootTest(properties = "distributed-lock.wait-time=0")
@AutoConfigureTestLocks
class OrderServiceTests {

	@Autowired
	private OrderService orders;

	@Autowired
	private TestLocks locks;

	@MockitoBean
	private Payments payments;

	@Test
	void paysWhileAnotherOrderIsBeingPaid() {
		this.locks.holdElsewhere("order::7");
		assertThat(this.orders.pay("42")).isEqualTo("paid");
		then(this.payments).should().charge("42");
	}

	@Test
	void refusesAnOrderThatIsBeingPaid() {
		this.locks.holdElsewhere("order::42");
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.orders.pay("42"));
		then(this.payments).shouldHaveNoInteractions();
	}

}

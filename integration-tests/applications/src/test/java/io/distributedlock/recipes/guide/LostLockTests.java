package io.distributedlock.recipes.guide;

import java.util.Optional;

import io.distributedlock.LockLostException;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import jakarta.persistence.EntityManager;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.BDDMockito.willAnswer;

/**
 * Runs the example of a lost lock in {@code docs/testing.md}.
 */
@Tag("full")
@SpringBootTest(properties = { "spring.datasource.url=jdbc:h2:mem:lost-lock-tests", "scheduling.enabled=false" })
@AutoConfigureTestLocks
class LostLockTests {

	@MockitoSpyBean
	private Products products;

	@Test
	void saleIsRolledBackIfItLosesItsLock(@Autowired Shop shop, @Autowired TestLocks locks,
			@Autowired EntityManager entityManager) {
		long id = this.products.save(new Product()).getId();
		willAnswer((call) -> {
			locks.lose("product::" + id);
			return Optional.of(entityManager.find(Product.class, id));
		}).given(this.products).findById(id);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> shop.sell(id));
		assertThat(entityManager.find(Product.class, id).getStock()).isEqualTo(1);
	}

	@Test
	void lockCannotBeLostBeforeTheCall(@Autowired TestLocks locks) {
		assertThatIllegalStateException().isThrownBy(() -> locks.lose("product::42"))
			.withMessageContaining("is not held");
	}

}

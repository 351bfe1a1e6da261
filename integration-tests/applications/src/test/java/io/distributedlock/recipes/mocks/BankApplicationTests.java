package io.distributedlock.recipes.mocks;

import java.util.List;

import io.distributedlock.test.AutoConfigureTestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.transaction.PlatformTransactionManager;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A test of the whole application, whose component scan covers {@link FenceDatabase}.
 */
@Tag("full")
@SpringBootTest(properties = "spring.datasource.generate-unique-name=true")
@AutoConfigureTestLocks
class BankApplicationTests {

	@MockitoBean
	Accounts accounts;

	@Test
	void testWithoutTheImportKeepsTheRealTransactionManager(@Autowired List<PlatformTransactionManager> managers) {
		assertThat(managers).singleElement().isInstanceOf(JpaTransactionManager.class);
	}

}

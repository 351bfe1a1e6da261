package io.distributedlock.recipes.mocks;

import java.util.Optional;

import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.webmvc.test.autoconfigure.WebMvcTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.test.web.servlet.MockMvc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.post;
import static org.springframework.test.web.servlet.result.MockMvcResultMatchers.status;

/**
 * Follows the manual for a web slice with the real fenced service.
 */
@Tag("full")
@WebMvcTest(controllers = TransferController.class, properties = "distributed-lock.max-waiters=0")
@Import({ Transfers.class, FenceDatabase.class })
@AutoConfigureTestLocks
class TransferControllerTests {

	@MockitoBean
	Accounts accounts;

	@Test
	void requestTransfersUnderTheLocks(@Autowired MockMvc mvc, @Autowired TestLocks locks) throws Exception {
		Account target = new Account(0);
		given(this.accounts.findById(1L)).willReturn(Optional.of(new Account(100)));
		given(this.accounts.findById(2L))
			.willAnswer((_) -> Optional.of(target).filter((_) -> locks.isHeld("account::2")));
		mvc.perform(post("/transfers")).andExpect(status().isOk());
		assertThat(target.getCents()).isEqualTo(50);
	}

}

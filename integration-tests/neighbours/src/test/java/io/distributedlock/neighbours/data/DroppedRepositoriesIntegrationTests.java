package io.distributedlock.neighbours.data;

import io.distributedlock.neighbours.data.other.Archive;
import io.distributedlock.neighbours.data.shop.Invoice;
import io.distributedlock.neighbours.data.shop.Invoices;
import io.distributedlock.neighbours.data.shop.PaidReceipt;
import io.distributedlock.neighbours.data.shop.Receipts;
import io.distributedlock.neighbours.data.shop.Voucher;
import io.distributedlock.neighbours.data.shop.Vouchers;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.jdbc.autoconfigure.DataJdbcRepositoriesAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcTemplateAutoConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.jdbc.repository.config.EnableJdbcRepositories;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;

/**
 * Tests the report of an application with Spring Data JDBC that lacks a repository.
 */
@Tag("full")
@ExtendWith(OutputCaptureExtension.class)
class DroppedRepositoriesIntegrationTests {

	private static final String CAUSE = "The starter for locks brings Spring Data Redis";

	@ParameterizedTest
	@ValueSource(classes = { NeedsInvoices.class, NeedsVouchers.class })
	void reportNamesTheCauseAndAllEntitiesThatNeedTheAnnotation(Class<?> user, CapturedOutput output) {
		assertThatException().isThrownBy(application(user)::run);
		assertThat(report(output)).contains(CAUSE, "Add @Table", Invoice.class.getName(), Voucher.class.getName())
			.doesNotContain(PaidReceipt.class.getName());
	}

	@Test
	void reportFollowsThePackagesThatTheApplicationHasEnabled(CapturedOutput output) {
		assertThatException().isThrownBy(application(EnablesArchive.class, NeedsArchive.class)::run);
		assertThat(report(output)).contains(CAUSE, Invoice.class.getName()).doesNotContain(Voucher.class.getName());
	}

	@Test
	void repositoryOutsideTheScannedPackagesGetsTheUsualReport(CapturedOutput output) {
		assertThatException().isThrownBy(application(NeedsArchive.class)::run);
		assertThatException().isThrownBy(application(EnablesArchive.class, NeedsInvoices.class)::run);
		assertThat(report(output)).doesNotContain(CAUSE);
	}

	@Test
	void repositoryThatIsSwitchedOffGetsTheUsualReport(CapturedOutput output) {
		assertThatException().isThrownBy(
				application(NeedsInvoices.class).properties("spring.data.jdbc.repositories.enabled=false")::run);
		assertThat(report(output)).doesNotContain(CAUSE);
	}

	@Test
	void otherMissingBeanGetsTheUsualReport(CapturedOutput output) {
		assertThatException().isThrownBy(application(NeedsRunner.class)::run);
		assertThat(report(output)).doesNotContain(CAUSE);
	}

	@Test
	void annotatedEntityHasItsRepositoryAndTheDefaultNameOfItsTable(CapturedOutput output) {
		assertThatException().isThrownBy(application(NeedsInvoices.class)::run);
		assertThat(report(output))
			.contains("to these entities. Unless you give it a name, their data stays where it is.");

		try (ConfigurableApplicationContext context = application().run()) {
			context.getBean(JdbcTemplate.class).execute("create table paid_receipt as select 1 id, 42 amount");
			assertThat(context.getBean(Receipts.class).findAll()).containsExactly(new PaidReceipt(1L, 42));
		}
	}

	private static SpringApplicationBuilder application(Class<?>... beans) {
		return new SpringApplicationBuilder(beans).sources(Shop.class).web(WebApplicationType.NONE);
	}

	private static String report(CapturedOutput output) {
		assertThat(output).contains("APPLICATION FAILED TO START");
		return output.getAll().substring(output.getAll().indexOf("APPLICATION FAILED TO START"));
	}

	@AutoConfigurationPackage(basePackageClasses = Invoices.class)
	@ImportAutoConfiguration({ DataSourceAutoConfiguration.class, DataSourceTransactionManagerAutoConfiguration.class,
			JdbcTemplateAutoConfiguration.class, DataJdbcRepositoriesAutoConfiguration.class })
	static class Shop {

	}

	@EnableJdbcRepositories(basePackageClasses = Archive.class)
	static class EnablesArchive {

	}

	record NeedsInvoices(Invoices invoices) {
	}

	record NeedsVouchers(Vouchers vouchers) {
	}

	record NeedsArchive(Archive archive) {
	}

	record NeedsRunner(ApplicationRunner runner) {
	}

}

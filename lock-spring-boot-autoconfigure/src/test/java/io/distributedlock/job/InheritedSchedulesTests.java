package io.distributedlock.job;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

import io.distributedlock.ScheduledLock;
import io.distributedlock.job.SimulatedDeployment.Instance;
import io.distributedlock.testsupport.OwnLog;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Compares the log and the status of a job with what Spring does if {@code @Scheduled} is
 * on a supertype.
 */
@Tag("internals")
class InheritedSchedulesTests {

	private static final String CRON = "0 0 6 * * *";

	@AutoClose
	private final SimulatedDeployment world = new SimulatedDeployment();

	@AutoClose
	private final OwnLog log = new OwnLog();

	@ParameterizedTest
	@ValueSource(classes = { OfClass.class, OfInterface.class, OfGeneric.class, HeirOfOverride.class })
	void overriddenScheduleGetsAWarningAndNoDueTime(Class<?> type) {
		Instance instance = this.world.add();
		instance.context.registerBean(type);
		assertNotScheduled(instance, type);
	}

	@Test
	void overriddenScheduleBehindAJdkProxyGetsOneWarning() {
		Instance instance = this.world.add("spring.aop.proxy-target-class=false");
		instance.context.registerBean(OfInterface.class);
		assertNotScheduled(instance, OfInterface.class);
		assertThat(instance.context.getBean(Job.class)).matches(AopUtils::isJdkDynamicProxy);
	}

	@Test
	void lambdaOverridesTheScheduleOfItsInterface() {
		Job job = () -> {
		};
		Instance instance = this.world.add();
		instance.context.registerBean(Job.class, () -> job);
		assertNotScheduled(instance, job.getClass());
	}

	@ParameterizedTest
	@ValueSource(classes = { Heir.class, PublicHeir.class, HeirOfDefault.class, Repeated.class, RepeatedGeneric.class })
	void jobThatSpringSchedulesGetsNoWarning(Class<?> type) {
		Instance instance = this.world.add();
		instance.context.registerBean(type);
		assertScheduled(instance);
	}

	@Test
	void jdkProxyWithoutATargetHasTheScheduleOfItsInterface() {
		Instance instance = this.world.add();
		instance.context.registerBean(Job.class,
				() -> ProxyFactory.getProxy(Job.class, (MethodInterceptor) (invocation) -> null));
		instance.context.refresh();
		assertThat(instance.scheduler.entries).hasSize(1);
		assertThat(this.log.warnings()).noneMatch((line) -> line.contains("does not schedule"));
	}

	@Test
	void abstractTypeOfALazyBeanProvesNothing() {
		Instance instance = this.world.add();
		instance.context.registerBean(Redeclared.class, Repeated::new, (bean) -> bean.setLazyInit(true));
		instance.context.refresh();
		instance.context.getBean(Redeclared.class);
		this.world.until(0);
		assertThat(status(instance).outcome()).isEqualTo("succeeded");
		assertThat(status(instance).nextDue()).isNotNull();
		assertThat(this.log.warnings()).noneMatch((line) -> line.contains("does not schedule"));
	}

	@ParameterizedTest
	@CsvSource({ "false, 1", "true, 0" })
	void jobThatAnotherTaskCallsRunsOnceAndShowsTheDueTimeOfThatTask(boolean disabled, int warnings) {
		Class<? extends Base> type = disabled ? Disabled.class : OfClass.class;
		List<Instance> instances = List.of(this.world.add(), this.world.add());
		instances.forEach((instance) -> startWithCaller(instance, type));
		this.world.until(5);
		assertThat(instances.stream().mapToInt((instance) -> instance.context.getBean(type).runs()).sum()).isOne();
		assertThat(status(instances.get(0)).nextDue()).isEqualTo("2026-12-02T06:05:00Z");
		assertThat(this.log.warnings()).hasSize(warnings * instances.size());
	}

	@Test
	void overriddenScheduleThatIsDisabledGetsNoWarning() {
		Instance instance = this.world.add();
		instance.context.registerBean(HeirOfDisabled.class);
		instance.context.refresh();
		instance.context.getBean(HeirOfDisabled.class).run();
		assertThat(status(instance).outcome()).isEqualTo("succeeded");
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void retryForOnAnOverriddenScheduleStartsAndNamesTheCause() {
		Instance instance = this.world.add("distributed-lock.locks.job.retry-for=1h");
		startWithCaller(instance, OfClass.class);
		this.world.until(5);
		assertThat(status(instance).outcome()).isEqualTo("succeeded");
		assertThat(this.log.warnings()).last().asString().contains("has no effect, because another task calls the job");
	}

	private static void startWithCaller(Instance instance, Class<? extends Base> type) {
		instance.context.registerBean(type);
		instance.context.registerBean(SchedulingConfigurer.class,
				() -> (registrar) -> registrar.addCronTask(instance.context.getBean(type)::run, "0 5 6 * * *"));
		instance.context.refresh();
	}

	private void assertNotScheduled(Instance instance, Class<?> type) {
		instance.context.refresh();
		assertThat(instance.scheduler.entries).isEmpty();
		assertThat(status(instance).nextDue()).isNull();
		assertThat(this.log.warnings()).filteredOn((line) -> line.contains("does not schedule"))
			.singleElement()
			.asString()
			.contains("Spring does not schedule job 'job' of " + type.getName(), "run()", "Repeat @Scheduled",
					"cron = \"-\"");
	}

	private void assertScheduled(Instance instance) {
		instance.context.refresh();
		this.world.until(0);
		assertThat(status(instance).outcome()).isEqualTo("succeeded");
		assertThat(status(instance).nextDue()).isEqualTo(SimulatedDeployment.SIX.plus(Duration.ofDays(1)));
		assertThat(this.log.warnings()).isEmpty();
	}

	private static JobStatus status(Instance instance) {
		return instance.jobs().statuses().get(0);
	}

	interface Job {

		@Scheduled(cron = CRON, zone = "UTC")
		@ScheduledLock(name = "job")
		void run();

	}

	interface Redeclared extends Job {

		@Override
		void run();

	}

	interface DefaultJob {

		@Scheduled(cron = CRON, zone = "UTC")
		@ScheduledLock(name = "job")
		default void run() {
		}

	}

	static class Base implements Runnable {

		private int runs;

		@Override
		@Scheduled(cron = CRON, zone = "UTC")
		@ScheduledLock(name = "job")
		public void run() {
			this.runs++;
		}

		int runs() {
			return this.runs;
		}

	}

	abstract static class Generic<T> {

		@Scheduled(cron = CRON, zone = "UTC")
		abstract T run();

	}

	static class OfClass extends Base {

		@Override
		public void run() {
			super.run();
		}

	}

	static class HeirOfOverride extends OfClass {

	}

	static class OfInterface implements Job {

		@Override
		public void run() {
		}

	}

	static class OfGeneric extends Generic<Optional<String>> {

		@Override
		@ScheduledLock(name = "job")
		Optional<String> run() {
			return Optional.of("done");
		}

	}

	static class Heir extends Base {

	}

	/**
	 * Has a bridge method, because its superclass is not public.
	 */
	public static class PublicHeir extends Base {

	}

	static class HeirOfDefault implements DefaultJob {

	}

	static class Repeated implements Redeclared {

		@Override
		@Scheduled(cron = CRON, zone = "UTC")
		public void run() {
		}

	}

	static class RepeatedGeneric extends Generic<Optional<String>> {

		@Override
		@Scheduled(cron = CRON, zone = "UTC")
		@ScheduledLock(name = "job")
		Optional<String> run() {
			return Optional.of("done");
		}

	}

	static class HeirOfDisabled extends DisabledJob {

		@Override
		void run() {
		}

	}

	static class DisabledJob {

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "job")
		void run() {
		}

	}

	static class Disabled extends Base {

		@Override
		@Scheduled(cron = "-")
		public void run() {
			super.run();
		}

	}

}

package io.distributedlock.interceptor.selfcall;

import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.LongConsumer;
import java.util.function.UnaryOperator;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.interceptor.LockOverride;
import io.distributedlock.interceptor.StartupWarnings;
import jakarta.annotation.PostConstruct;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.aop.framework.AopContext;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.MapConfigurationPropertySource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.OverridingClassLoader;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the search for calls that bypass the proxy. Most classes have wrong calls
 * beside their right ones, which shows that they were read.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("internals")
class SelfInvocationsTests {

	private CapturedOutput output;

	@BeforeEach
	void capture(CapturedOutput output) {
		this.output = output;
	}

	@Test
	void namesCallerCalleePlaceAndRemedyWithoutCreatingTheBean() {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory")
			.withBean("coupons", Coupons.class, Coupons::new, (definition) -> definition.setLazyInit(true))
			.run((context) -> {
				assertThat(context.getBeanFactory().containsSingleton("coupons")).isFalse();
				assertThat(this.output)
					.containsOnlyOnce("%1$s.claimFor(long, String) calls %1$s.claim(long) without its lock 'coupon'"
						.formatted(Coupons.class.getName()))
					.containsPattern("Coupons.check\\(SelfInvocationsTests.java:\\d+\\)")
					.contains("Move the locked method to another bean");
			});
	}

	@Test
	void onlyACallOnThisCounts() {
		assertCalls(Receivers.class, "direct > pay", "alias > pay", "cast > pay", "staticHelper > pay");
	}

	@Test
	void findsCallsInCallbacks() {
		assertCalls(Callbacks.class, "lambda > pay", "nested > pay", "reference > pay", "unbound > pay",
				"anonymous > pay", "inner > pay", "chosen > pay");
	}

	@Test
	void findsCallsOfTheLifecycleAndOfJobs() {
		assertCalls(Lifecycle.class, "constructor > pay", "init > pay", "byReflection > pay", "now > report");
	}

	@Test
	void findsInheritedCallersAndCallees() {
		assertCalls(Heir.class, "template > step (refused)", "viaSuper > pay", "byDefault > ship (refused)",
				"generic > save", "bridged > save", "refund > refund");
	}

	@Test
	void lockOfATypeIsHeldByAllMethodsThatTheProxyCalls() {
		assertCalls(Whole.class, "init > second", "own > second");
	}

	@Test
	void callerMustHoldTheSameKey() {
		assertCalls(Keys.class, "otherArgument > pay", "otherName > pay", "unnamed > pay", "changed > pay",
				"changedLater > pay", "otherProperty > pay", "otherConstant > pay", "swapped > book",
				"oneOfTwo > transfer", "otherElements > pay");
	}

	@Test
	void callerMustHoldTheLockForNoMoreCallers() {
		assertCalls(Modes.class, "reader > pay", "five > two");
	}

	@Test
	void helperIsSafeWhereItsCallersHoldTheLock() {
		assertCalls(Helpers.class, "unlocked > pay", "open > pay", "countDown > countDown", "drift > pay");
	}

	@Test
	void callbackHoldsTheLockUnlessItOutlivesTheCall() {
		assertCalls(Threads.class, "submitted > pay", "started > pay", "forgotten > pay", "returned > pay",
				"stored > pay");
	}

	@Test
	void lockThatTheCodeTakesCounts() {
		assertCalls(InCode.class, "otherName > pay", "before > pay", "after > pay", "sometimes > pay");
	}

	@Test
	void callerMustHoldTheLockWithTheSafeguardsOfTheCallee() {
		assertCalls(Safeguards.class, "plain > once (onceFor)", "plain > fenced (fenced)",
				"otherKeyFenced > fenced (fenced)", "proceeding > pay (onStoreFailure)", "inCode > once (onceFor)",
				"inCode > fenced (fenced)", "both > once (onceFor)");
	}

	@Test
	void onlyAnotherBeanIsAdvisedForOnceFor() {
		assertThat(StartupWarnings.of(Clicks.class).lines().filter((line) -> line.contains(" calls "))).hasSize(2)
			.allSatisfy((warning) -> assertThat(warning).contains("Move the caller to another bean, with all advice")
				.doesNotContain("give the caller"));
		assertCalls(Clicks.class, "unlocked > pay", "sameAnnotation > pay (onceFor)");
	}

	@Test
	void finalMethodRunsOnTheProxyUnlessTheBeanCallsIt() {
		assertCalls(Finals.class, "viaFinal > pay");
	}

	@Test
	void followsValuesThroughAllKindsOfInstructions() {
		assertCalls(Arithmetic.class, "unlocked > pay");
	}

	@Test
	void disabledLockIsNotMissed() {
		LockOverride disabled = new Binder(new MapConfigurationPropertySource(Map.of("lock.enabled", "false")))
			.bind("lock", LockOverride.class)
			.get();
		assertThat(StartupWarnings.of(Map.of("coupon", disabled), Coupons.class)).contains("run WITHOUT it")
			.doesNotContain("claimFor");
	}

	@Test
	void classThatCannotBeReadIsSkipped() throws ClassNotFoundException {
		assertThat(StartupWarnings.selfInvocations(couponsWith((content) -> content))).hasSize(1);
		assertThat(StartupWarnings.of(couponsWith((content) -> null))).isEmpty();
		assertThat(StartupWarnings.of(couponsWith((content) -> new ByteArrayInputStream(new byte[5])))).isEmpty();
		assertThat(StartupWarnings.of(couponsWith((content) -> new InputStream() {
			@Override
			public int read() throws IOException {
				throw new IOException("Broken");
			}
		}))).isEmpty();
	}

	@Test
	void listsTwentyCallsAndCountsTheRest() {
		assertThat(StartupWarnings.selfInvocations(Keys.class, Callbacks.class, Receivers.class, Modes.class))
			.hasSize(20);
		assertThat(this.output).contains("3 more calls bypass the proxy");
	}

	private void assertCalls(Class<?> type, String... expected) {
		assertThat(StartupWarnings.selfInvocations(type)).containsExactlyInAnyOrder(expected);
	}

	private static Class<?> couponsWith(UnaryOperator<InputStream> classFile) throws ClassNotFoundException {
		return new OverridingClassLoader(SelfInvocationsTests.class.getClassLoader()) {
			@Override
			protected boolean isEligibleForOverriding(String name) {
				return name.startsWith(SelfInvocationsTests.class.getName());
			}

			@Override
			public InputStream getResourceAsStream(String name) {
				return classFile.apply(super.getResourceAsStream(name));
			}
		}.loadClass(Coupons.class.getName());
	}

	static class Coupons {

		@DistributedLock(name = "coupon", key = "#id")
		boolean claim(long id) {
			return true;
		}

		boolean claimFor(long id, String user) {
			return check(id, user);
		}

		private boolean check(long id, String user) {
			return !user.isBlank() && claim(id);
		}

	}

	static class Orders {

		@DistributedLock(name = "order", key = "#id")
		void pay(long id) {
		}

	}

	static class Receivers extends Orders {

		Receivers self;

		void direct(long id) {
			pay(id);
		}

		void alias(long id) {
			Orders same = this;
			same.pay(id);
		}

		void cast(long id) {
			Object same = this;
			((Orders) same).pay(id);
		}

		void staticHelper(long id) {
			payWith(this, id);
		}

		void injected(long id) {
			this.self.pay(id);
			payWith(this.self, id);
		}

		void injectedReference(List<Long> ids) {
			ids.forEach(this.self::pay);
		}

		void exposed(long id) {
			((Orders) AopContext.currentProxy()).pay(id);
		}

		void parameter(Receivers other, long id) {
			other.pay(id);
		}

		void created(long id) {
			new Receivers().pay(id);
		}

		void proxyIfAny(long id) {
			((this.self != null) ? this.self : this).pay(id);
		}

		private static void payWith(Orders orders, long id) {
			orders.pay(id);
		}

	}

	static class Callbacks extends Orders {

		void lambda(List<Long> ids) {
			ids.forEach((id) -> pay(id));
		}

		void nested(List<List<Long>> ids) {
			ids.forEach((some) -> some.forEach((id) -> pay(id)));
		}

		void reference(List<Long> ids) {
			ids.forEach(this::pay);
		}

		void unbound(long id) {
			BiConsumer<Orders, Long> pay = Orders::pay;
			pay.accept(this, id);
		}

		void unboundOnOthers(List<Orders> others) {
			others.forEach((other) -> other.pay(1));
		}

		void anonymous(Executor executor, long id) {
			executor.execute(new Runnable() {
				@Override
				public void run() {
					pay(id);
				}
			});
		}

		void inner(long id) {
			new Worker(id).work();
		}

		@DistributedLock(name = "order", key = "#id")
		void innerWithLock(long id) {
			new Worker(id).work();
		}

		void chosen(boolean now, Executor executor) {
			executor.execute(now ? () -> pay(1) : () -> {
			});
		}

		class Step {

			final long id;

			int attempts;

			Step(long id) {
				this.id = id;
			}

			void work() {
				this.attempts++;
				pay(this.id);
			}

		}

		class Worker extends Step {

			Worker(long id) {
				super(id);
			}

		}

	}

	static class Lifecycle extends Orders {

		Lifecycle() {
			pay(1);
		}

		@PostConstruct
		private void init() {
			pay(1);
		}

		private void byReflection() {
			pay(1);
		}

		@Scheduled(cron = "0 0 6 * * *")
		@ScheduledLock(name = "report")
		void report() {
		}

		void now() {
			report();
		}

	}

	interface Template {

		void template(long id);

	}

	interface Shipping {

		@DistributedLock(name = "parcel", key = "#p0")
		void ship(long id);

		default void byDefault(long id) {
			ship(id);
		}

	}

	abstract static class Base<T> extends Orders implements Template {

		@Override
		public void template(long id) {
			step(id);
		}

		abstract void step(long id);

		abstract void save(T item);

		void generic(T item) {
			save(item);
		}

		void replaced(long id) {
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id")
		void refund(long id) {
		}

	}

	public static class Heir extends Base<String> implements Shipping {

		@Override
		@DistributedLock(name = "order", key = "#id")
		void step(long id) {
		}

		@Override
		void pay(long id) {
			super.pay(id);
		}

		@Override
		void refund(long id) {
			super.refund(id + 1);
		}

		void viaSuper(long id) {
			super.pay(id);
		}

		@Override
		public void ship(long id) {
		}

		@Override
		@DistributedLock(name = "item", key = "#item")
		void save(String item) {
		}

		void bridged() {
			Base<String> same = this;
			same.save("a");
		}

		@Override
		void replaced(long id) {
		}

	}

	@DistributedLock(name = "whole")
	static class Whole {

		@PostConstruct
		void init() {
			second();
		}

		void first() {
			second();
		}

		void second() {
		}

		@DistributedLock(name = "whole", key = "#id")
		void own(long id) {
			second();
		}

	}

	record Order(long id, long customer) {
	}

	static class Keys extends Orders {

		@DistributedLock(name = "order", key = "#p1")
		void same(String note, Long number) {
			long copy = Objects.requireNonNull(number);
			pay(copy);
			text(number.toString());
		}

		@DistributedLock(name = "order", key = "#root.args[0]")
		void text(String id) {
		}

		@DistributedLock(name = "order", key = "#id")
		void otherArgument(long id, long other) {
			pay(other);
		}

		@DistributedLock(name = "customer", key = "#id")
		void otherName(long id) {
			pay(id);
		}

		@DistributedLock(key = "#id")
		void unnamed(long id) {
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id")
		void changed(int id) {
			id++;
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id")
		void changedLater(long id) {
			long next = id;
			while (next < 9) {
				pay(next);
				next++;
			}
		}

		@DistributedLock(name = "order", key = "#order.id")
		void property(Order order) {
			pay(order.id());
			accessor(order);
		}

		@DistributedLock(name = "order", key = "#it?.id().toString()")
		void accessor(Order it) {
		}

		@DistributedLock(name = "order", key = "#file.name")
		void getter(File file) {
			text(file.getName());
		}

		@DistributedLock(name = "order", key = "#order.id")
		void otherProperty(Order order) {
			pay(order.customer());
		}

		@DistributedLock(name = "order", key = "'7'")
		void constant() {
			pay(7);
			text("7");
		}

		@DistributedLock(name = "order", key = "'7'")
		void otherConstant() {
			pay(1);
		}

		@DistributedLock(name = "seat", key = "#row + ':' + #seat")
		void book(int row, int seat) {
		}

		@DistributedLock(name = "seat", key = "#b+':'+#a")
		void joined(int a, int b) {
			book(b, a);
		}

		@DistributedLock(name = "seat", key = "#a + ':' + #b")
		void swapped(int a, int b) {
			book(b, a);
		}

		@DistributedLock(name = "order", key = "{#from, #to}")
		void transfer(long from, long to) {
			pay(from);
			pay(to);
		}

		@DistributedLock(name = "order", key = "#id")
		void oneOfTwo(long id, long to) {
			transfer(id, to);
		}

		@DistributedLock(name = "order", key = "#ids")
		void elements(List<Long> ids) {
			for (long id : ids) {
				pay(id);
			}
			ids.stream().sorted().forEach(this::pay);
		}

		@DistributedLock(name = "order", key = "#ids")
		void array(long[] ids) {
			for (long id : ids) {
				pay(id);
			}
		}

		@DistributedLock(name = "order", key = "#orders.![id]")
		void projection(List<Order> orders) {
			orders.forEach((order) -> pay(order.id()));
		}

		@DistributedLock(name = "order", key = "#ids")
		void otherElements(List<Long> ids, List<Long> others) {
			others.forEach(this::pay);
		}

	}

	static class Modes extends Orders {

		@DistributedLock(name = "order", key = "#id", mode = LockMode.SHARED)
		void read(long id) {
		}

		@DistributedLock(name = "order", key = "#id", mode = LockMode.SHARED)
		void reader(long id) {
			read(id);
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id")
		void writer(long id) {
			read(id);
		}

		@DistributedLock(name = "api", permits = "2")
		void two() {
			five();
		}

		@DistributedLock(name = "api", permits = "5")
		void five() {
			two();
		}

	}

	static class Helpers extends Orders {

		@DistributedLock(name = "order", key = "#id")
		void locked(long id) {
			safe("a", id);
			shared(id);
			open(id);
		}

		void unlocked(long id) {
			shared(id);
		}

		void open(long id) {
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id")
		void retry(long id, int attempts) {
			if (attempts > 0) {
				retry(id, attempts - 1);
			}
		}

		@DistributedLock(name = "order", key = "#id")
		void countDown(long id) {
			countDown(id - 1);
		}

		@DistributedLock(name = "order", key = "#id")
		void drift(long id) {
			payFrom(id);
		}

		private void safe(String note, long id) {
			if (note.isEmpty()) {
				safe(note.trim(), id);
			}
			pay(id);
		}

		private void shared(long id) {
			pay(id);
		}

		private void payFrom(long id) {
			pay(id);
			payFrom(id + 1);
		}

	}

	static class Threads extends Orders {

		Runnable task;

		@DistributedLock(name = "order", key = "#id")
		void inline(long id, List<String> notes) {
			notes.forEach((note) -> pay(id));
			LongConsumer pay = this::pay;
			pay.accept(id);
		}

		@DistributedLock(name = "order", key = "#id")
		CompletableFuture<Void> awaited(long id) {
			return CompletableFuture.runAsync(() -> pay(id));
		}

		@DistributedLock(name = "order", key = "#id")
		void submitted(long id, Executor executor) {
			executor.execute(() -> pay(id));
		}

		@DistributedLock(name = "order", key = "#id")
		void started(long id) {
			new Thread(() -> pay(id)).start();
		}

		@DistributedLock(name = "order", key = "#id")
		void forgotten(long id) {
			CompletableFuture.runAsync(() -> pay(id));
		}

		@DistributedLock(name = "order", key = "#id")
		Object returned(long id) {
			return (Runnable) () -> pay(id);
		}

		@DistributedLock(name = "order", key = "#id")
		void stored(long id) {
			this.task = () -> pay(id);
		}

	}

	static class Clicks {

		@DistributedLock(name = "order", key = "#id", onceFor = "10s")
		void pay(long id) {
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "10s")
		void pay(long id, String coupon) {
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "10s")
		void sameAnnotation(long id) {
			pay(id);
		}

		void unlocked(long id) {
			pay(id);
		}

	}

	static class Safeguards extends Orders {

		LockOperations locks;

		@DistributedLock(name = "order", key = "#id", onceFor = "10s")
		void once(long id) {
		}

		@DistributedLock(name = "order", key = "#id", fenced = true)
		void fenced(long id) {
		}

		@DistributedLock(name = "order", key = "#id")
		void plain(long id) {
			once(id);
			fenced(id);
		}

		@DistributedLock(name = "order", key = "#id", fenced = true, onceFor = "10s")
		void both(long id) {
			once(id);
			fenced(id);
			plain(id);
		}

		@DistributedLock(name = "order", key = "#id")
		@DistributedLock(name = "order", key = "#other", fenced = true)
		void otherKeyFenced(long id, long other) {
			fenced(id);
		}

		@DistributedLock(name = "order", key = "#id", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		void proceeding(long id) {
			pay(id);
		}

		@DistributedLock(name = "order", key = "#id", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		@DistributedLock(name = "customer")
		void strictestApplies(long id) {
			pay(id);
			proceeding(id);
		}

		void inCode(long id) {
			try (LockLease lease = this.locks.acquire(LockSpec.of("order", id))) {
				once(id);
				fenced(id);
			}
		}

		void fencedInCode(long id) {
			try (LockLease lease = this.locks.acquire(LockSpec.of("order", id).withFenced(true).withFair(true))) {
				fenced(id);
			}
		}

		void unknownInCode(long id, LockSpec spec) {
			try (LockLease lease = this.locks.acquire(spec)) {
				fenced(id);
			}
		}

		final void onProxy(long id) {
			once(id);
		}

	}

	static class InCode extends Orders {

		LockOperations locks;

		void executed(long id) {
			this.locks.execute(LockSpec.of("order", id).withFair(true), (lease) -> {
				pay(id);
				return null;
			});
		}

		void acquired(long id, LockSpec spec) {
			try (LockLease lease = this.locks.acquire(spec)) {
				pay(id);
			}
		}

		void wrapped(long id) {
			withLock(id, () -> pay(id));
		}

		void otherName(long id) {
			try (LockLease lease = this.locks.acquire(LockSpec.of("customer", id))) {
				pay(id);
			}
		}

		void before(long id) {
			pay(id);
			this.locks.acquire(LockSpec.of("order", id)).close();
		}

		void after(long id) {
			this.locks.acquire(LockSpec.of("order", id)).close();
			pay(id);
		}

		void sometimes(long id) {
			if (id > 0) {
				this.locks.acquire(LockSpec.of("order", id));
			}
			pay(id);
		}

		void withLock(long id, Runnable action) {
			Objects.requireNonNull(action);
			try (LockLease lease = this.locks.acquire(LockSpec.of("order", id))) {
				action.run();
			}
		}

	}

	static class Finals extends Orders {

		final void onProxy(long id) {
			helper(id);
		}

		void viaFinal(long id) {
			onProxy(id);
		}

		private void helper(long id) {
			pay(id);
		}

	}

	static class Arithmetic extends Orders {

		static double total;

		long count;

		@DistributedLock(name = "order", key = "#id")
		void locked(long id, int kind) {
			compute(1.5, id, kind);
		}

		void unlocked(long id) {
			compute(1.5, id, 1);
		}

		private void compute(double rate, long id, int kind) {
			long[][] table = new long[2][3];
			int[] sizes = { kind, 300 };
			total += rate * 2.5 + (float) id / 2f + (this.count++ << kind) + table[0][1]++ + sizes[0]++;
			switch (kind) {
				case 1, 2, 3 -> Objects.hash(-id % 3);
				default -> Objects.hash("a" + id);
			}
			try {
				synchronized (this) {
					this.count = switch (kind) {
						case 1 -> 2;
						case 1000 -> 3;
						default -> throw new IllegalStateException();
					};
				}
			}
			catch (IllegalStateException ex) {
				pay(id);
			}
		}

	}

}

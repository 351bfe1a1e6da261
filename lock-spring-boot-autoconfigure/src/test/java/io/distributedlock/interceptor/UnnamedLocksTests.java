package io.distributedlock.interceptor;

import io.distributedlock.DistributedLock;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link UnnamedLocks}.
 */
class UnnamedLocksTests {

	@Test
	void warnsOnceOfDifferentKeysInDifferentClasses() {
		assertThat(StartWarnings.of(Orders.class, Customers.class, Invoices.class))
			.containsOnlyOnce("Locks without a name")
			.contains("#orderId on " + Orders.class.getName() + ".pay(long)",
					"#customerId on " + Customers.class.getName() + ".edit(long)", "#order.id on ",
					"Give each kind of data a name");
	}

	@Test
	void sameKeyIsTheSameDataHoweverItIsSpelled() {
		assertThat(StartWarnings.of(Orders.class, Refunds.class, Orders.class)).isEmpty();
	}

	@Test
	void oneClassMayHaveDifferentKeys() {
		assertThat(StartWarnings.of(Transfers.class)).isEmpty();
	}

	@Test
	void eachKeyOfAListCounts() {
		assertThat(StartWarnings.of(Orders.class, Transfers.class)).contains("#from on " + Transfers.class.getName(),
				"#orderId on " + Orders.class.getName());
	}

	@Test
	void namesAndFixedTextsKeepLocksApart() {
		assertThat(StartWarnings.of(Orders.class, Apart.class, PrefixedOrders.class)).isEmpty();
	}

	@Test
	void fixedTextThatSaysWhatIsLockedIsAsGoodAsAName() {
		assertThat(StartWarnings.of(Users.class, Profiles.class)).isEmpty();
	}

	@Test
	void fixedTextThatSaysNothingIsNot() {
		assertThat(StartWarnings.of(PrefixedOrders.class, PrefixedCustomers.class))
			.contains("'lock:' + #customerId on ", "'lock:' + #orderId on ");
	}

	@Test
	void listsTenKeysAndCountsTheRest() {
		assertThat(StartWarnings.of(Orders.class, Many.class)).contains(" and 2 more.");
	}

	static class Orders {

		@DistributedLock(key = "#orderId")
		void pay(long orderId) {
		}

	}

	static class Refunds {

		@DistributedLock(key = "#p1")
		void refund(String reason, long orderId) {
		}

	}

	static class Customers {

		@DistributedLock(key = "#customerId")
		void edit(long customerId) {
		}

	}

	record Order(long id) {
	}

	static class Invoices {

		@DistributedLock(key = "#order.id")
		void send(Order order) {
		}

	}

	static class Transfers {

		@DistributedLock(key = "{#from, #orderId}")
		void move(long from, long orderId) {
		}

	}

	static class Apart {

		@DistributedLock(name = "customer", key = "#id")
		@DistributedLock(key = "'customer:' + #id")
		@DistributedLock(key = "#id + ':customer'")
		@DistributedLock(key = "T(java.io.File).separator + #id")
		@DistributedLock(key = "#root.methodName + ':' + #id")
		@DistributedLock(key = "#root.targetClass.name + ':' + #id")
		@DistributedLock(key = "'all'")
		void edit(long id) {
		}

	}

	static class PrefixedOrders {

		@DistributedLock(key = "'lock:' + #orderId")
		@DistributedLock(key = "#root.methodName + ':' + #orderId")
		@DistributedLock(key = "#root.targetClass.name + ':' + #orderId")
		void pay(long orderId) {
		}

	}

	static class PrefixedCustomers {

		@DistributedLock(key = "'lock:' + #customerId")
		void edit(long customerId) {
		}

	}

	static class Users {

		@DistributedLock(key = "'user:' + #id")
		@DistributedLock(key = "'lock:user-' + #id + ':key'")
		void edit(long id) {
		}

	}

	static class Profiles {

		@DistributedLock(key = "'user:' + #request.id()")
		@DistributedLock(key = "'lock:user-' + #request.id() + ':key'")
		void edit(Order request) {
		}

	}

	static class Many {

		@DistributedLock(key = "{#a, #b, #c, #d, #e, #f, #g, #h, #i, #j, #k}")
		void all(int a, int b, int c, int d, int e, int f, int g, int h, int i, int j, int k) {
		}

	}

}

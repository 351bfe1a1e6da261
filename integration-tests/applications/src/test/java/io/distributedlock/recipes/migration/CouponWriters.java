package io.distributedlock.recipes.migration;

import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.recipes.migration.OldCouponLocks.OldLock;
import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceContext;

import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/**
 * The writers of one table, with a subclass for each release. Each method runs
 * {@code meanwhile} just before it writes.
 */
abstract class CouponWriters {

	static final Runnable NOTHING = () -> {
	};

	@PersistenceContext
	private EntityManager entities;

	void issue(String code, long id, Runnable meanwhile) {
		Coupon coupon = this.entities.createQuery("from Coupon where id = ?1 and code = ?2", Coupon.class)
			.setParameter(1, id)
			.setParameter(2, code)
			.getSingleResult();
		meanwhile.run();
		coupon.issued++;
	}

	void use(long id, Runnable meanwhile) {
		load(id, meanwhile).used++;
	}

	void edit(long id, Runnable meanwhile) {
		load(id, meanwhile).edits++;
	}

	/**
	 * One row of the job's {@code update Coupon set bonus = bonus + 1 where active}.
	 */
	void addBonus(long id, Runnable meanwhile) {
		meanwhile.run();
		this.entities.createQuery("update Coupon set bonus = bonus + 1 where active and id = ?1")
			.setParameter(1, id)
			.executeUpdate();
	}

	/**
	 * Give a coupon to a user, unless that user has one.
	 */
	void claim(String user, long id, Runnable meanwhile) {
		List<Coupon> owned = this.entities.createQuery("from Coupon where owner = ?1", Coupon.class)
			.setParameter(1, user)
			.getResultList();
		Coupon coupon = load(id, meanwhile);
		if (owned.isEmpty()) {
			coupon.owner = user;
		}
	}

	Coupon load(long id, Runnable meanwhile) {
		Coupon coupon = this.entities.find(Coupon.class, id);
		meanwhile.run();
		return coupon;
	}

	static class OldRelease extends CouponWriters {

		@Override
		@OldLock("issue")
		void issue(String code, long id, Runnable meanwhile) {
			super.issue(code, id, meanwhile);
		}

		@Override
		@OldLock("use")
		void use(long id, Runnable meanwhile) {
			super.use(id, meanwhile);
		}

		@Override
		@OldLock("user")
		void claim(String user, long id, Runnable meanwhile) {
			super.claim(user, id, meanwhile);
		}

	}

	static class FirstDeployment extends CouponWriters {

		@Override
		@OldLock("issue")
		@DistributedLock(name = "coupon", key = "#id")
		void issue(String code, long id, Runnable meanwhile) {
			super.issue(code, id, meanwhile);
		}

		@Override
		@OldLock("use")
		@DistributedLock(name = "coupon", key = "#id")
		void use(long id, Runnable meanwhile) {
			super.use(id, meanwhile);
		}

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@Transactional
		void edit(long id, Runnable meanwhile) {
			super.edit(id, meanwhile);
		}

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@Transactional
		void addBonus(long id, Runnable meanwhile) {
			super.addBonus(id, meanwhile);
		}

		@Override
		@OldLock("user")
		@DistributedLock(name = "coupon", key = "#id")
		@DistributedLock(name = "user", key = "#user")
		void claim(String user, long id, Runnable meanwhile) {
			super.claim(user, id, meanwhile);
		}

	}

	static class SecondDeployment extends CouponWriters {

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void issue(String code, long id, Runnable meanwhile) {
			super.issue(code, id, meanwhile);
		}

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void use(long id, Runnable meanwhile) {
			super.use(id, meanwhile);
		}

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@Transactional
		void edit(long id, Runnable meanwhile) {
			super.edit(id, meanwhile);
		}

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@Transactional
		void addBonus(long id, Runnable meanwhile) {
			super.addBonus(id, meanwhile);
		}

		@Override
		@DistributedLock(name = "coupon", key = "#id")
		@DistributedLock(name = "user", key = "#user")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void claim(String user, long id, Runnable meanwhile) {
			super.claim(user, id, meanwhile);
		}

	}

	/**
	 * A writer of the first deployment that calls another.
	 */
	static class NestedWriter extends CouponWriters {

		private final FirstDeployment inner;

		NestedWriter(FirstDeployment inner) {
			this.inner = inner;
		}

		@OldLock("issue")
		@DistributedLock(name = "coupon", key = "#id")
		void useAndIssue(String code, long id, Runnable meanwhile) {
			meanwhile.run();
			this.inner.use(id, NOTHING);
			super.issue(code, id, NOTHING);
		}

	}

	/**
	 * What the manual warns of.
	 */
	static class Mistakes extends CouponWriters {

		@DistributedLock(name = "issue", key = "#code")
		@Transactional
		void issueWithATranslatedLock(String code, long id, Runnable meanwhile) {
			super.issue(code, id, meanwhile);
		}

		@DistributedLock(name = "coupon", key = "#id")
		@Transactional
		void addBonusToTheEntity(long id, Runnable meanwhile) {
			load(id, meanwhile).bonus++;
		}

	}

}

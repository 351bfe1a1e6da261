package io.distributedlock.application.rollback;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Correct and wrong ways to call locked methods. Each program gets the id of a product.
 */
@EnableAutoConfiguration
@Import({ Programs.Stock.class, Programs.Facade.class })
class Programs {

	@Autowired
	private Stock stock;

	@Autowired
	private Facade facade;

	@Autowired
	private TransactionTemplate template;

	@Autowired
	private LockOperations locks;

	@Bean
	static PersistenceManagedTypes entities() {
		return PersistenceManagedTypes.of(Product.class.getName());
	}

	/**
	 * Return the programs that sell one item on any database.
	 */
	Map<String, LongConsumer> correct() {
		Map<String, LongConsumer> all = new LinkedHashMap<>();
		all.put("a fenced service", this.stock::fenced);
		all.put("a fenced facade", (id) -> this.facade.fenced(List.of(id, -1L), () -> this.stock.fenced(id)));
		all.put("a fenced facade after its service", (id) -> {
			this.stock.look(id);
			this.facade.fenced(List.of(id), () -> this.stock.fenced(id));
		});
		all.put("a template inside the fence", this.stock::fencedAroundTemplate);
		all.put("fenced LockOperations", (id) -> this.locks
			.executeWithoutResult(LockSpec.of("product", id).withFenced(true), (lease) -> this.stock.fenced(id)));
		all.put("a fence under SUPPORTS", (id) -> this.facade.supports(() -> this.stock.fenced(id)));
		all.put("an unfenced service", this.stock::unfenced);
		all.put("an unfenced facade", (id) -> this.facade.unfenced(id, () -> this.stock.unfenced(id)));
		all.put("a read with READ COMMITTED", (id) -> this.facade.readingCommitted(() -> readAndSell(id)));
		all.put("a permit before the transaction", (id) -> this.facade.withPermit(() -> this.stock.fenced(id)));
		return all;
	}

	/**
	 * Return the programs that the fence refuses on any database.
	 */
	Map<String, LongConsumer> wrong() {
		Map<String, LongConsumer> all = new LinkedHashMap<>();
		all.put("a fence in a transaction", (id) -> this.facade.required(() -> this.stock.fenced(id)));
		all.put("a fence in a transaction, after its service", (id) -> {
			this.stock.look(id);
			this.facade.required(() -> this.stock.fenced(id));
		});
		all.put("a fence in a template", (id) -> this.template.executeWithoutResult((status) -> this.stock.fenced(id)));
		all.put("a fence in a transaction and SUPPORTS",
				(id) -> this.facade.required(() -> this.facade.supports(() -> this.stock.fenced(id))));
		all.put("a fence in REQUIRES_NEW", (id) -> this.facade.requiresNew(() -> this.stock.fenced(id)));
		all.put("a facade that lacks a key", (id) -> this.facade.fenced(List.of(-1L), () -> this.stock.fenced(id)));
		all.put("a fence under an unfenced facade", (id) -> this.facade.unfenced(id, () -> this.stock.fenced(id)));
		return all;
	}

	/**
	 * Return the programs that are refused only with {@code REPEATABLE READ}.
	 */
	Map<String, LongConsumer> wrongWithSnapshots() {
		return Map.of("a read in a transaction", (id) -> this.facade.required(() -> readAndSell(id)),
				"a read in a template", (id) -> this.template.executeWithoutResult((status) -> readAndSell(id)));
	}

	private void readAndSell(long id) {
		this.facade.required(() -> {
			this.stock.items(id);
			this.stock.unfenced(id);
		});
	}

	@Entity(name = "product")
	static class Product {

		@Id
		@GeneratedValue
		long id;

		int items = 10;

	}

	static class Stock {

		@PersistenceContext
		private EntityManager entities;

		@Autowired
		private TransactionTemplate template;

		@Transactional
		long add() {
			Product product = new Product();
			this.entities.persist(product);
			this.entities.flush();
			return product.id;
		}

		@Transactional
		int items(long id) {
			return this.entities.createQuery("select items from product where id = :id", Integer.class)
				.setParameter("id", id)
				.getSingleResult();
		}

		@DistributedLock(name = "product", key = "#id", fenced = true)
		@Transactional
		void look(long id) {
			this.entities.find(Product.class, id);
		}

		@DistributedLock(name = "product", key = "#id", fenced = true)
		@Transactional
		void fenced(long id) {
			this.entities.find(Product.class, id).items--;
		}

		@DistributedLock(name = "product", key = "#id", fenced = true)
		void fencedAroundTemplate(long id) {
			this.template.executeWithoutResult((status) -> this.entities.find(Product.class, id).items--);
		}

		@DistributedLock(name = "article", key = "#id")
		@Transactional
		void unfenced(long id) {
			this.entities.find(Product.class, id).items--;
		}

	}

	static class Facade {

		@Transactional
		void required(Runnable code) {
			code.run();
		}

		@Transactional(isolation = Isolation.READ_COMMITTED)
		void readingCommitted(Runnable code) {
			code.run();
		}

		@Transactional(propagation = Propagation.SUPPORTS)
		void supports(Runnable code) {
			code.run();
		}

		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNew(Runnable code) {
			code.run();
		}

		@DistributedLock(name = "product", key = "#ids", fenced = true)
		@Transactional
		void fenced(List<Long> ids, Runnable code) {
			code.run();
		}

		@DistributedLock(name = "article", key = "#id")
		@Transactional
		void unfenced(long id, Runnable code) {
			code.run();
		}

		@DistributedLock(name = "carrier", permits = "2")
		void withPermit(Runnable code) {
			code.run();
		}

	}

}

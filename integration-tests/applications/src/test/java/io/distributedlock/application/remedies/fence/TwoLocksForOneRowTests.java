package io.distributedlock.application.remedies.fence;

import java.io.IOException;
import java.nio.file.Files;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.test.AutoConfigureTestLocks;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.Version;
import org.hibernate.annotations.DynamicUpdate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows "Two locks for one row" in the manual. A sale and a rename write different
 * columns of a concert, and one arrives while the other has read the row.
 */
@Tag("full")
@Tag("boot-neutral")
@DataJpaTest(showSql = false, properties = "distributed-lock.wait-time=0")
@AutoConfigureTestLocks
@Transactional(propagation = Propagation.NOT_SUPPORTED)
@DirtiesContext
class TwoLocksForOneRowTests {

	private static final Runnable NOTHING = () -> {
	};

	@Autowired
	private Concerts concerts;

	@Test
	void renameUnderAnotherFencedLockUndoesASale() throws IOException {
		assertManualSays("Give every writer of a row the same fenced lock, whichever column it changes.");
		Concert concert = this.concerts.add(new PlainConcert());
		this.concerts.rename(concert, "new", () -> sellOnAnotherThread(concert).join());
		assertRow(concert, "new", 0);
	}

	@Test
	void saveWithBothLocksKeepsASaleOutUntilItHasCommitted() throws IOException {
		assertManualSays("put both fenced locks on the method that saves");
		Concert concert = this.concerts.add(new PlainConcert());
		this.concerts.renameWithBothLocks(concert, "new",
				() -> assertThat(sellOnAnotherThread(concert).handle((sold, ex) -> ex).join())
					.hasCauseInstanceOf(LockNotAcquiredException.class));
		this.concerts.sell(concert, NOTHING);
		assertRow(concert, "new", 1);
	}

	@Test
	void dynamicUpdateKeepsASaleDuringARename() throws IOException {
		assertManualSays("put Hibernate's `@DynamicUpdate` on the entity");
		Concert concert = this.concerts.add(new DynamicConcert());
		this.concerts.rename(concert, "new", () -> sellOnAnotherThread(concert).join());
		assertRow(concert, "new", 1);
	}

	@Test
	void dynamicUpdateKeepsARenameDuringASale() {
		Concert concert = this.concerts.add(new DynamicConcert());
		this.concerts.sell(concert, () -> onAnotherThread(() -> this.concerts.rename(concert, "new", NOTHING)).join());
		assertRow(concert, "new", 1);
	}

	@Test
	void versionKeepsTheSaleAndFailsTheRename() throws IOException {
		assertManualSays("`@Version` loses nothing, but fails one of the two calls.");
		Concert concert = this.concerts.add(new VersionedConcert());
		assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> this.concerts.rename(concert, "new", () -> sellOnAnotherThread(concert).join()));
		assertRow(concert, "old", 1);
	}

	@Test
	void detachedEntityUndoesASaleDespiteBothRemedies() throws IOException {
		assertManualSays("Calling `save` with a detached entity writes its old stock");
		Concert detached = this.concerts.add(new DynamicConcert());
		this.concerts.sell(detached, NOTHING);
		detached.title = "new";
		this.concerts.mergeWithBothLocks(detached);
		assertRow(detached, "new", 0);
	}

	private CompletableFuture<Void> sellOnAnotherThread(Concert concert) {
		return onAnotherThread(() -> this.concerts.sell(concert, NOTHING));
	}

	private static CompletableFuture<Void> onAnotherThread(Runnable call) {
		return CompletableFuture.runAsync(call, Thread.ofPlatform()::start);
	}

	private void assertRow(Concert concert, String title, int sold) {
		assertThat(this.concerts.load(concert)).extracting("title", "sold").containsExactly(title, sold);
	}

	private static void assertManualSays(String advice) throws IOException {
		assertThat(Files.readString(RecipesDocument.DOCS.resolve("fence.md"))).contains(advice);
	}

	@MappedSuperclass
	public abstract static class Concert {

		@Id
		@GeneratedValue
		long id;

		String title = "old";

		int sold;

		public long getId() {
			return this.id;
		}

	}

	@Entity(name = "PlainConcert")
	static class PlainConcert extends Concert {

	}

	@Entity(name = "DynamicConcert")
	@DynamicUpdate
	static class DynamicConcert extends Concert {

	}

	@Entity(name = "VersionedConcert")
	static class VersionedConcert extends Concert {

		@Version
		long version;

	}

	/**
	 * Except for the merge, the methods take only the type and id from their argument.
	 */
	@Transactional
	static class Concerts {

		@Autowired
		private EntityManager entities;

		Concert add(Concert concert) {
			this.entities.persist(concert);
			return concert;
		}

		Concert load(Concert concert) {
			return this.entities.find(concert.getClass(), concert.id);
		}

		@DistributedLock(name = "stock", key = "#concert.id", fenced = true)
		void sell(Concert concert, Runnable beforeCommit) {
			load(concert).sold++;
			beforeCommit.run();
		}

		@DistributedLock(name = "editor", key = "#concert.id", fenced = true)
		void rename(Concert concert, String title, Runnable beforeCommit) {
			load(concert).title = title;
			beforeCommit.run();
		}

		@DistributedLock(name = "editor", key = "#concert.id", fenced = true)
		@DistributedLock(name = "stock", key = "#concert.id", fenced = true)
		void renameWithBothLocks(Concert concert, String title, Runnable beforeCommit) {
			load(concert).title = title;
			beforeCommit.run();
		}

		@DistributedLock(name = "editor", key = "#concert.id", fenced = true)
		@DistributedLock(name = "stock", key = "#concert.id", fenced = true)
		void mergeWithBothLocks(Concert concert) {
			this.entities.merge(concert);
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@Import(Concerts.class)
	static class Application {

	}

}

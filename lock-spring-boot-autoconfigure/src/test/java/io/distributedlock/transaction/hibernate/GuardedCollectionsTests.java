package io.distributedlock.transaction.hibernate;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

import io.distributedlock.transaction.hibernate.Baskets.Basket;
import io.distributedlock.transaction.hibernate.Baskets.Diary;
import io.distributedlock.transaction.hibernate.Baskets.Label;
import io.distributedlock.transaction.hibernate.Baskets.Shop;
import org.hibernate.Hibernate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the lost-update guard fails the write of a collection only if it would
 * overwrite or delete a row that another writer has added or changed.
 */
@Tag("internals")
class GuardedCollectionsTests extends AbstractJpaTests {

	private static final String ADD_LABEL = "insert into Shop_Label values (1, 3)";

	private static final String ADD_WORD = "insert into Diary_words (Diary_id, words, words_key) values (1, 1, 'c')";

	@BeforeEach
	void fillCollections() {
		commit("""
				insert into Shop (id, sales) values (1, 0);
				insert into Label (id, name) values (1, 'a'), (2, 'b'), (3, 'c');
				insert into Shop_Label values (1, 1), (1, 2);
				insert into Diary (id, pages) values (1, 0);
				insert into Diary_words (Diary_id, words, words_key) values (1, 1, 'a'), (1, 1, 'b');
				insert into Diary_chapters (Diary_id, chapters_order, chapters) values (1, 0, 'a'), (1, 1, 'b')""");
	}

	@Test
	void emptiedSetFailsIfAnotherWriterHasAddedALink() {
		assertConflictIn(() -> change(labels(), ADD_LABEL, Set::clear));
	}

	@Test
	void emptiedSetFailsThoughTheCallerHasChangedItToo() {
		assertConflictIn(() -> {
			labels().removeIf((label) -> label.id == 1);
			change(labels(), ADD_LABEL, Set::clear);
		});
	}

	@Test
	void removalOfOneLinkPassesWhateverAnotherWriterHasDone() {
		inTransaction(() -> change(labels(), ADD_LABEL + "; delete from Shop_Label where labels_id = 1",
				(labels) -> labels.removeIf((label) -> label.id == 1)));
		assertThat(column("select labels_id from Shop_Label order by 1")).containsExactly("2", "3");
	}

	@Test
	void replacedMapFailsIfAnotherWriterHasAddedAKey() {
		assertConflictIn(() -> replaceWords(ADD_WORD));
	}

	@Test
	void replacedMapPassesIfItsRowsAreUnchanged() {
		inTransaction(() -> replaceWords("delete from Diary_chapters"));
		assertThat(column("select words_key from Diary_words")).containsExactly("x");
	}

	@Test
	void mapFailsIfAnotherWriterHasMovedItsValueToAnotherKey() {
		assertConflictIn(() -> change(diary().words, "update Diary_words set words_key = 'c' where words_key = 'a'",
				(words) -> words.put("a", 2)));
	}

	@Test
	void listFailsIfAnotherWriterHasChangedItsOrder() {
		assertConflictIn(() -> change(diary().chapters,
				"update Diary_chapters set chapters = case chapters when 'a' then 'b' else 'a' end",
				(chapters) -> chapters.set(0, "x")));
	}

	@Test
	void collectionThatItsElementsOwnIsNotChecked() {
		inTransaction(() -> {
			Basket basket = this.entities.find(Basket.class, 1L);
			change(basket.lines, "insert into Line (id, amount, basket_id) values (3, 3, 1)", (lines) -> {
				lines.clear();
				basket.total = 0;
			});
		});
		assertThat(column("select id from Line")).containsExactly("3");
	}

	@Test
	void collectionInAnEmbeddableIsChecked() {
		commit("insert into Basket_phones (Basket_id, phones) values (1, '1')");
		assertConflictIn(() -> change(this.entities.find(Basket.class, 1L).address.phones,
				"insert into Basket_phones (Basket_id, phones) values (1, '2')", Set::clear));
	}

	/**
	 * Load a collection, let another holder write, and change it inside a lock.
	 */
	private <T> void change(T collection, String writeOfLastHolder, Consumer<T> change) {
		Hibernate.initialize(collection);
		commit(writeOfLastHolder);
		inLock(() -> change.accept(collection));
	}

	private void replaceWords(String writeOfLastHolder) {
		Diary diary = diary();
		change(diary.words, writeOfLastHolder, (words) -> diary.words = new HashMap<>(Map.of("x", 1)));
	}

	private Set<Label> labels() {
		return this.entities.find(Shop.class, 1L).labels;
	}

	private Diary diary() {
		return this.entities.find(Diary.class, 1L);
	}

}

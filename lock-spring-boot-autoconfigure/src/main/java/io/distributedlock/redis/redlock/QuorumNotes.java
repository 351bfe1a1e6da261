package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BinaryOperator;
import java.util.function.Supplier;

import io.distributedlock.redis.internal.NoteScripts;
import io.distributedlock.store.Note;
import io.distributedlock.store.NoteStore;

/**
 * Keeps the notes about callers on a quorum. A note is written to all nodes, and read
 * from a majority.
 */
final class QuorumNotes implements NoteStore {

	private final Supplier<Quorum> running;

	QuorumNotes(Supplier<Quorum> running) {
		this.running = running;
	}

	@Override
	public CompletionStage<?> write(Map<String, Note> notes, Duration ttl) {
		Quorum quorum = this.running.get();
		return new Majority<Long>(quorum).start(ScriptCall.number(NoteScripts.WRITE,
				quorum.scripts().keys().notes(notes.keySet()), NoteScripts.arguments(notes.values(), ttl)));
	}

	@Override
	public CompletionStage<List<Note>> read(String key) {
		Quorum quorum = this.running.get();
		return new Majority<List<Note>>(quorum)
			.start(ScriptCall.list(NoteScripts.READ, NoteScripts::notes, quorum.scripts().keys().notes(List.of(key))))
			.thenApply(QuorumNotes::latest);
	}

	private static List<Note> latest(List<List<Note>> replies) {
		Map<String, Note> latest = new HashMap<>();
		BinaryOperator<Note> later = BinaryOperator.maxBy(Comparator.comparingLong(Note::version));
		replies.stream().flatMap(List::stream).forEach((note) -> latest.merge(note.author(), note, later));
		return List.copyOf(latest.values());
	}

	private static final class Majority<T> extends Ballot<T> {

		private final CompletableFuture<List<T>> result = new CompletableFuture<>();

		Majority(Quorum quorum) {
			super(quorum, quorum.votersWithRoom());
		}

		CompletionStage<List<T>> start(ScriptCall<?, T> call) {
			ask(quorum().times().patience(), call);
			return this.result;
		}

		@Override
		boolean isDecided() {
			return replyCount() >= majority();
		}

		@Override
		void ended() {
			if (isDecided()) {
				this.result.complete(replies().toList());
			}
			else {
				this.result.completeExceptionally(quorum().notReached(this));
			}
		}

	}

}

package io.distributedlock.redis;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

import io.distributedlock.internal.Futures;
import io.distributedlock.redis.internal.NoteScripts;
import io.distributedlock.redis.internal.RedisKeys;
import io.distributedlock.store.Note;
import io.distributedlock.store.NoteStore;
import io.lettuce.core.ScriptOutputType;

/**
 * Keeps the notes about callers on one Redis.
 *
 * @param session returns the connections of the running store
 * @param keys the keys in Redis
 */
record RedisNotes(Supplier<RedisSession> session, RedisKeys keys) implements NoteStore {

	@Override
	public CompletionStage<?> write(Map<String, Note> notes, Duration ttl) {
		return this.session.get().batcher().mayCombineLocks() ? writeTogether(notes, ttl)
				: Futures.collect(notes.entrySet().stream().map((note) -> writeTogether(Map.ofEntries(note), ttl)));
	}

	private CompletionStage<Long> writeTogether(Map<String, Note> notes, Duration ttl) {
		return this.session.get()
			.run(NoteScripts.WRITE, ScriptOutputType.INTEGER, (Long count) -> count, this.keys.notes(notes.keySet()),
					NoteScripts.arguments(notes.values(), ttl));
	}

	@Override
	public CompletionStage<List<Note>> read(String key) {
		return this.session.get()
			.run(NoteScripts.READ, ScriptOutputType.MULTI, NoteScripts::notes, this.keys.notes(List.of(key)));
	}

}

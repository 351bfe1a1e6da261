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
 */
final class RedisNotes implements NoteStore {

	private final Supplier<RedisSession> session;

	private final RedisKeys keys;

	RedisNotes(Supplier<RedisSession> session, RedisKeys keys) {
		this.session = session;
		this.keys = keys;
	}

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

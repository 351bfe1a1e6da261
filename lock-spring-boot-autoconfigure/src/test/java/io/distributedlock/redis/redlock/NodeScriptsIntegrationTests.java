package io.distributedlock.redis.redlock;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.redis.internal.LuaScript;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * How one node treats its votes, whatever the order in which it reads the requests. An
 * owner whose name ends in {@code ~} is a reader.
 */
@RedisServerTest
@Tag("boot-neutral")
class NodeScriptsIntegrationTests {

	private static final String LOCK = "lock:{k}";

	private static final String HOUR = "3600000";

	private static final String DAY = "86400000";

	private static final NodeScripts SCRIPTS = RedlockServers.SCRIPTS;

	@SharedRedis
	private RedisServerProcess node;

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void nodeVotesOnlyForFencingTokensAboveThoseOfTheLastWriter(String name) {
		vote("writer", 2000);
		release("writer");
		assertThat(List.of(vote(name, 1000), vote(name, 2000))).containsOnly(-2000L);
		assertThat(isFree()).isTrue();
		assertThat(vote(name, 3000)).isEqualTo(1L);
	}

	@Test
	void furtherReaderNeedsFencingTokensAboveThoseOfTheLastWriter() {
		vote("writer", 2000);
		release("writer");
		vote("a~", 4000);
		assertThat(List.of(vote("b~", 1000), vote("b~", 3000))).containsExactly(-2000L, 1L);
	}

	@Test
	void writerNeedsFencingTokensAboveThoseOfAllReaders() {
		vote("a~", 3000);
		vote("b~", 1000);
		List.of("a~", "b~").forEach(this::release);
		assertThat(vote("writer", 2000)).isEqualTo(-3000L);
	}

	@Test
	void nodeRemembersTheFencingTokensOfAnOwnerThatHasWaited() {
		this.node.cli("SET", LOCK + ":fence", "+1000");
		vote("a", 3000);
		release("a");
		assertThat(vote("b", 2000)).isEqualTo(-3000L);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void lateRequestDoesNotLowerTheFencingTokensOfAVote(String name) {
		vote(name, 2000);
		assertThat(vote(name, 1000)).isEqualTo(2000L);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void withdrawalFreesTheLock(String name) {
		vote(name, 1000);
		withdraw(name, 1000);
		assertThat(isFree()).isTrue();
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void lateWithdrawalLeavesANewerVote(String name) {
		vote(name, 1000);
		vote(name, 2000);
		withdraw(name, 1000);
		assertThat(isFree()).isFalse();
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void lateWithdrawalLeavesAVoteThatWasRenewedForTheGrantedFencingTokens(String name) {
		vote(name, 1000);
		assertThat(renew(name, 2000)).isTrue();
		withdraw(name, 1000);
		assertThat(isFree()).isFalse();
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void withdrawalLeavesTheVoteForAnotherOwnerWithTheSameFencingTokens(String name) {
		vote("holder", 1000);
		withdraw(name, 1000);
		assertThat(isFree()).isFalse();
	}

	@Test
	void ownerThatOnlyLeavesTheQueueKeepsItsVote() {
		vote("a", 1000);
		run(SCRIPTS.release, owner("a"), "place only");
		assertThat(isFree()).isFalse();
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void restoredVoteLastsForTheTtlAndRaisesTheFencingTokens(String name) {
		restore(name, 2000);
		assertThat((Long) this.node.cli("TTL", LOCK)).isBetween(1800L, 3600L);
		assertThat(release(name)).isEqualTo(1L);
		assertThat(vote("writer", 1000)).isEqualTo(-2000L);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void restoredVoteDoesNotLowerTheFencingTokens(String name) {
		vote("earlier", 3000);
		release("earlier");
		restore(name, 1000);
		release(name);
		assertThat(vote("writer", 2000)).isEqualTo(-3000L);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "a~" })
	void voteIsNotRestoredOverThatForAWriter(String name) {
		vote("writer", 1000);
		restore(name, 2000);
		assertThat(this.node.cli("GET", LOCK)).isEqualTo(owner("writer"));
	}

	@Test
	void readerWhoseLockWasDeletedIsRenewedNeitherBesideAWriterNorAfterIt() {
		vote("a~", 1000);
		this.node.cli("DEL", LOCK);
		vote("writer", 2000);
		assertThat(renew("a~", 1000)).isFalse();
		release("writer");
		vote("b~", 3000);
		assertThat(renew("a~", 1000)).isFalse();
	}

	private boolean isFree() {
		return this.node.cli("GET", LOCK) == null;
	}

	private Object vote(String name, long lastToken) {
		return run("acquire", SCRIPTS.acquire, name, HOUR, Long.toString(lastToken), DAY);
	}

	private void withdraw(String name, long lastToken) {
		run("withdraw", SCRIPTS.withdraw, name, Long.toString(lastToken), HOUR);
	}

	private void restore(String name, long lastToken) {
		run("restore", LuaScript.load("redlock/restore.lua"), name, HOUR, Long.toString(lastToken), DAY);
	}

	private Object release(String name) {
		return run("release", SCRIPTS.release, name);
	}

	private boolean renew(String name, long lastToken) {
		LuaScript renew = LuaScript.withConstants("local keep_for = 100\n", "redlock/renew.lua");
		return List.of(1L).equals(run(renew, DAY, owner(name), HOUR, Long.toString(lastToken)));
	}

	/**
	 * Run a script for a writer, or its counterpart for a reader.
	 */
	private Object run(String action, LuaScript forWriter, String name, String... arguments) {
		boolean reader = name.endsWith("~");
		Stream<String> first = reader ? Stream.of(action, owner(name)) : Stream.of(owner(name));
		return run(reader ? SCRIPTS.share : forWriter,
				Stream.concat(first, Stream.of(arguments)).toArray(String[]::new));
	}

	private Object run(LuaScript script, String... arguments) {
		Stream<String> call = Stream.of("EVAL", new String(script.source(), StandardCharsets.UTF_8), "1", LOCK);
		return this.node.cli(Stream.concat(call, Stream.of(arguments)).toArray(String[]::new));
	}

	private static String owner(String name) {
		return "test@host/1:random#" + name;
	}

}

package io.distributedlock.testsupport;

/**
 * A way in which another server answers the commands of scripts.
 *
 * @see QuirkyRedis
 */
public enum Quirk {

	/**
	 * The options that Redis 6.0 and 6.2 have added are refused, as by Redis 5.0.
	 */
	OLD_OPTIONS("""
			for i = 3, #words do
			  if ({GET = 1, KEEPTTL = 1, PXAT = 1, GT = 1, LT = 1, BYSCORE = 1, REV = 1})[words[i]] then
			    words[i] = 'UNKNOWN'
			    return run(unpack(words))
			  end
			end"""),

	/**
	 * {@code ZADD XX INCR} gives 0 for a missing member.
	 */
	ZERO_FOR_A_MISSING_MEMBER("if words[4] == 'INCR' then return run(...) or '0' end"),

	/**
	 * {@code ZADD XX INCR} gives a number instead of a text.
	 */
	SCORE_AS_A_NUMBER("if words[4] == 'INCR' then return tonumber(run(...)) or false end"),

	/**
	 * {@code ZADD XX INCR} gives nil for a score of 0.
	 */
	NIL_FOR_ZERO("if words[4] == 'INCR' then local score = run(...) return score ~= '0' and score end"),

	/**
	 * Scripts may not call {@code TIME}.
	 */
	NO_TIME("if words[1] == 'TIME' then return run('MULTI') end"),

	/**
	 * {@code SET NX} gets the error of an unknown option.
	 */
	NO_SET_NX("if words[4] == 'NX' then return run('SET', words[2], '', 'UNKNOWN') end");

	private final String rule;

	Quirk(String rule) {
		this.rule = rule;
	}

	String applyTo(String script) {
		return """
				local function quirky(run)
				  return function(...)
				    local words = {...}
				    %s
				    return run(...)
				  end
				end
				local redis = {call = quirky(redis.call), pcall = quirky(redis.pcall)}
				%s""".formatted(this.rule, script);
	}

}

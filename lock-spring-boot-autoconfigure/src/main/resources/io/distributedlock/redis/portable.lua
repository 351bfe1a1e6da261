-- Commands that differ between servers. Redis 5.0 and 6.0 lack some options, and refuse them before they change anything. So each
-- function tries its option first: a version number would not tell, and can change in a failover. An error with another cause, such as
-- a key of the wrong type, recurs in the second attempt.

-- Sets a string with a time to live in milliseconds. Returns its former value, or false.
local function set_and_get(key, value, ttl)
  local before = redis.pcall('SET', key, value, 'PX', ttl, 'GET')
  if before and before.err then
    before = redis.call('GET', key)
    redis.call('SET', key, value, 'PX', ttl)
  end
  return before
end

-- Changes a string that has a time to live, and keeps that time.
local function set_keeping_ttl(key, value)
  if redis.pcall('SET', key, value, 'KEEPTTL').err then
    -- The time can run out during a script, and SET refuses 0
    redis.call('SET', key, value, 'PX', math.max(redis.call('PTTL', key), 1))
  end
end

-- Returns the score of a member of a sorted set, or 0 if it is missing. Servers differ in their replies for a missing member and for
-- a score of 0, so the two cannot be told apart. This ZADD changes nothing, and the Redis user need not have ZSCORE.
local function score_of(set, member)
  return tonumber(redis.call('ZADD', set, 'XX', 'INCR', '0', member) or 0)
end

-- Gives a member of a sorted set a score of 0 or more, unless it has a higher one. A missing member is added.
local function raise_score(set, score, member)
  if type(redis.pcall('ZADD', set, 'GT', score, member)) == 'table' and score_of(set, member) <= score then
    redis.call('ZADD', set, score, member)
  end
end

-- Returns the members of a sorted set in a range of scores. `run` is redis.call to raise an error, or redis.pcall to return it.
local function range_by_score(run, set, min, max, ...)
  local reply = redis.pcall('ZRANGE', set, min, max, 'BYSCORE', ...)
  if not reply.err then
    return reply
  end
  -- From 6.2 on, the Redis user need not have ZRANGEBYSCORE, whose refusal would hide the real error
  if string.find(reply.err, 'syntax error', 1, true) or string.find(reply.err, 'not an integer', 1, true) then
    return run('ZRANGEBYSCORE', set, min, max, ...)
  end
  return run('ZRANGE', set, min, max, 'BYSCORE', ...)
end


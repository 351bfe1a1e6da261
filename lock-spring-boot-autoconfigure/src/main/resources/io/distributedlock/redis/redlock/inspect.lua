-- Looks at a lock on one node without changing it.
--
-- KEYS[1]  the lock; the keys beside it are those of acquire.lua
-- ARGV[1]  number of waiters to return
--
-- Returns {owner ID of the holder or nil, milliseconds left to the holder, last fencing token or 0, time in microseconds, number
-- of waiters, tokens of the first waiters}.

-- include token.lua
-- include look.lua
-- include redlock/counter.lua

local lock = KEYS[1]
local waiters = readable(redis.pcall('ZRANGE', lock .. ':waiters', 0, ARGV[1] - 1)) or {}
return {
  holder_in(redis.pcall('GET', lock)),
  redis.call('PTTL', lock),
  tonumber(counter_of(lock)),
  now(),
  -- ZCARD is optional for the Redis user
  #waiters == tonumber(ARGV[1]) and tonumber(redis.pcall('ZCARD', lock .. ':waiters')) or #waiters,
  waiters
}

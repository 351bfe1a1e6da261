-- Gives out fencing tokens, or looks at the last one, by the fence of a lock alone: see moving-lock.lua. Only the holder of the
-- lock may take tokens.
--
-- KEYS[1]  the fence: string, the last fencing token given out, with a time to live
-- ARGV[1]  time to live of the lock for which to take tokens, in milliseconds, or 0 to take none
--
-- Returns {first token taken, or else the last one given out or 0, time in microseconds}.

local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local last = token_in(redis.call('GET', KEYS[1])) or 0
local ttl = tonumber(ARGV[1])
if ttl == 0 then
  return {last, now}
end
local first = math.max(now, last + 1)
local keep = math.max(ttl, fence_ttl)
if last >= now then
  -- The fence must not expire before the clock has caught up: see take_tokens in hand-over.lua
  keep = keep + math.min(math.ceil((first + tokens - now) / 1000), 86400000)
end
redis.call('SET', KEYS[1], string.format('%.0f', first + tokens - 1), 'PX', keep)
return {first, now}

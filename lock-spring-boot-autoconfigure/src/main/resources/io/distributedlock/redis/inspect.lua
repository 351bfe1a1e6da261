-- Looks at a lock without changing it.
--
-- KEYS[1]  the lock: string, the owner ID of the holder, with a time to live
-- KEYS[2]  its counter key: string, the last fencing token
-- KEYS[3]  its queue: sorted set, the owner ID of each waiter by the time since which it waits
-- KEYS[4]  the other holders of a shared lock: sorted set, their owner IDs by the end of their leases in milliseconds since 1970
-- ARGV[1]  number of waiters and of other holders to return
--
-- Returns {owner ID of the holder or nil, milliseconds left to the holder, last fencing token or 0, time in microseconds, number
-- of waiters, the first of them, other holders}.

-- include portable.lua
-- include token.lua
-- include look.lua
-- include limit.lua

local time = redis.call('TIME')
local holder = holder_in(redis.pcall('GET', KEYS[1]))
local waiters = readable(redis.pcall('ZRANGE', KEYS[3], 0, ARGV[1] - 1)) or {}
-- ZCARD is optional for the Redis user
local number = #waiters == tonumber(ARGV[1]) and tonumber(redis.pcall('ZCARD', KEYS[3])) or #waiters
if waiters[1] and waiters[1] == holder then
  -- It is its turn, and it is about to ask
  table.remove(waiters, 1)
  number = number - 1
end
local others = {}
if holder and limit_of(holder) then
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  others = readable(range_by_score(redis.pcall, KEYS[4], '(' .. now, '+inf', 'LIMIT', 0, ARGV[1])) or {}
end
return {
  holder,
  redis.call('PTTL', KEYS[1]),
  token_in(readable(redis.pcall('GET', KEYS[2]))) or 0,
  time[1] * 1000000 + time[2],
  number,
  waiters,
  others
}

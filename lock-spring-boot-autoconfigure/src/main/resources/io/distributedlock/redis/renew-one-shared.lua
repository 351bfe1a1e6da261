-- Does what renew-one.lua does, for one of several holders.
--
-- KEYS[1]  the lock: string, the token of one of the holders, with a time to live
-- KEYS[2]  its other holders: sorted set, their owner IDs by the end of their leases, with a time to live
-- ARGV[1]  owner ID
-- ARGV[2]  time to live with which it has asked for the lock, in milliseconds
--
-- Returns 1 if the owner is one of the holders, otherwise 0.

-- include portable.lua
-- include limit.lua

local holder = redis.call('GET', KEYS[1])
if holder ~= ARGV[1] then
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  if not holder or not limit_of(holder) or score_of(KEYS[2], ARGV[1]) <= now then
    return 0
  end
  raise_score(KEYS[2], now + ARGV[2], ARGV[1])
end
local left = math.max(redis.call('PTTL', KEYS[1]), tonumber(ARGV[2]))
redis.call('PEXPIRE', KEYS[1], left)
redis.call('PEXPIRE', KEYS[2], left)
return 1

-- Renews or ends the lease of one of the other holders with their key alone, while the slot of the lock moves as in moving-lock.lua.
--
-- KEYS[1]  the other holders: sorted set, their owner IDs by the end of their leases, with a time to live
-- ARGV[1]  'renew', 'release' or 'keep' as in run-shared.lua, or 'clear' to remove all holders
-- ARGV[2]  owner ID
-- ARGV[3]  time to live its lease is to have from now, in milliseconds
--
-- Returns 1 if the owner was one of them, otherwise 0.

-- include portable.lua

local holders, action, owner, ttl = KEYS[1], ARGV[1], ARGV[2], ARGV[3]
if action == 'clear' then
  redis.call('DEL', holders)
  return 0
end
-- A command that needs no memory comes first: see write_anyway in share.lua
redis.call('ZREM', holders, '')
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if score_of(holders, owner) <= now then
  return 0
end
if action == 'release' then
  redis.call('ZREM', holders, owner)
else
  if action == 'renew' then
    raise_score(holders, now + ttl, owner)
  else
    redis.call('ZADD', holders, 'XX', now + ttl, owner)
  end
  redis.call('PEXPIRE', holders, math.max(redis.call('PTTL', holders), tonumber(ttl)))
end
return 1

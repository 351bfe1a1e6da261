-- Adds the vote of this node to a lease that a majority has renewed, if the lock is free here: the node was away when the owner
-- acquired the lock, or has lost it since.
--
-- KEYS[1]  the lock; the keys beside it are those of acquire.lua
-- ARGV[1]  owner ID
-- ARGV[2]  time to live of the lock, in milliseconds
-- ARGV[3]  last of the fencing tokens that the owner was granted
-- ARGV[4]  time to live of the counter key, in milliseconds
--
-- Returns 1 if the owner has the vote now, otherwise 0.

-- include token.lua
-- include look.lua
-- include redlock/counter.lua

local lock = KEYS[1]
if not redis.call('SET', lock, ARGV[1], 'NX', 'PX', ARGV[2]) then
  return 0
end
-- The counter key never goes back: other owners may have proposed higher tokens here
local latest = counter_of(lock)
if tonumber(latest) < tonumber(ARGV[3]) then
  -- With the plus sign if there is one: owners may wait
  set_counter(lock, string.match(latest, '^%+?') .. ARGV[3], ARGV[4])
end
return 1

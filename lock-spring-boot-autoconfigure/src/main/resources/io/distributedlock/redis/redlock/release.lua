-- Releases a lock on one node if this owner holds it, and tells the next waiter that it is its turn. An owner that waits for the
-- lock loses its place.
-- A lock without waiters is released before any function is defined.
--
-- KEYS[1]  the lock: string, the owner ID of the holder; the keys beside it are those of acquire.lua
-- ARGV[1]  owner ID
-- ARGV[2]  any text if the owner loses its place only and keeps the lock, otherwise missing
--
-- Returns 1 if the owner held the lock, otherwise 0.

local lock, owner = KEYS[1], ARGV[1]
local held = not ARGV[2] and redis.call('GET', lock) == owner
if held then
  redis.call('DEL', lock)
  if redis.call('EXISTS', lock .. ':waiters') == 0 then
    return 1
  end
end

-- The rest is for a lock that the owner does not hold or that has waiters.

-- include portable.lua
-- include token.lua
-- include look.lua
-- include redlock/counter.lua
-- include redlock/turns.lua

readable(redis.pcall('ZREM', lock .. ':waiters', owner))
end_turn(lock, owner)
if redis.call('EXISTS', lock) == 0 then
  next_in_turn(lock, '')
end
return held and 1 or 0

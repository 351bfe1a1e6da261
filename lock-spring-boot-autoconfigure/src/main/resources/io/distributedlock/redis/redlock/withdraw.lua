-- Gives back the vote of one node if it was given for these very tokens: its owner may have a newer vote. Then it is the turn of
-- the next waiter, unless the owner goes on trying: owners that have split the votes would take turns in vain.
--
-- KEYS[1]  the lock: string, the owner ID of the holder; the keys beside it are those of acquire.lua
-- ARGV[1]  owner ID
-- ARGV[2]  last of the fencing tokens it proposed
-- ARGV[3]  time to live with which it asked for the lock, in milliseconds
-- ARGV[4]  ticket with which it waits from now on; missing if it does not wait
-- ARGV[5]  with a ticket: the lag of its instance, in milliseconds
--
-- Returns 1 if the vote was given back, otherwise 0.

-- include portable.lua
-- include token.lua
-- include look.lua
-- include redlock/counter.lua
-- include redlock/turns.lua

local lock, owner = KEYS[1], ARGV[1]
local withdrawn = 0
if redis.call('GET', lock) == owner and tonumber(counter_of(lock)) == tonumber(ARGV[2]) then
  redis.call('DEL', lock)
  withdrawn = 1
end
if ARGV[4] then
  wait(lock, owner, ARGV[3], ARGV[4], ARGV[5])
elseif withdrawn == 1 then
  next_in_turn(lock, '')
end
return withdrawn

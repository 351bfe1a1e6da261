-- Renews leases on one node. A lease is renewed only if its owner still has the vote, and is never shortened. The node may have
-- voted for earlier tokens. From now on the vote is for those of the lease, and a withdrawal of the earlier ones has no effect.
-- The counter key lasts at least as long as the lock, because it shows when the lock was acquired.
--
-- KEYS     the locks; the keys beside them are those of acquire.lua
-- ARGV[1]  shortest time to live of a counter key, in milliseconds
-- ARGV[3i-1]  owner ID of lock i
-- ARGV[3i]    time to live it is to have from now, in milliseconds
-- ARGV[3i+1]  last of the fencing tokens that the owner was granted, or '' if it is not known any more
--
-- Returns a list with 1 for each owner that has the vote, otherwise 0.

-- include portable.lua
-- include token.lua
-- include look.lua
-- include redlock/counter.lua
-- include redlock/turns.lua
-- include redlock/readers.lua
-- include lease.lua

local held = {}
for i, lock in ipairs(KEYS) do
  local owner, ttl, token = ARGV[3 * i - 1], ARGV[3 * i], ARGV[3 * i + 1]
  held[i] = 0
  if holds(lock, owner) or read_on(lock, owner, ttl, token) then
    held[i] = 1
    renew_key(lock, ttl)
    local latest = token ~= '' and counter_of(lock)
    if latest and tonumber(latest) < tonumber(token) then
      -- With the plus sign if there is one: owners may wait
      set_counter(lock, string.match(latest, '^%+?') .. token, math.max(tonumber(ttl), tonumber(ARGV[1])))
    else
      renew_key(lock .. ':fence', ttl)
    end
  end
end
return held

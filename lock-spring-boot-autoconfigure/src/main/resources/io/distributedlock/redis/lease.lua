-- Functions that renew.lua and redlock/renew.lua share.

local function renew_key(key, ttl)
  if redis.call('PTTL', key) < tonumber(ttl) then
    redis.call('PEXPIRE', key, ttl)
  end
end

-- Returns whether an owner holds a lock. If another program uses the key for something else, it does not: the script must go on
-- with the other locks. Any other error ends the script.
local function holds(lock, owner)
  local holder = redis.pcall('GET', lock)
  if type(holder) == 'table' and not string.find(holder.err, 'WRONGTYPE', 1, true) then
    return redis.call('GET', lock)
  end
  return holder == owner
end


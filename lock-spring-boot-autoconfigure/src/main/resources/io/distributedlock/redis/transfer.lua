-- Gives a lock to another owner, so that it is never free in between. Also for a node of a quorum.
--
-- KEYS[1]  the lock: string, the owner ID of the holder, with a time to live
-- ARGV[1]  owner ID
-- ARGV[2]  time to live the lock is to have from now, in milliseconds
-- ARGV[3]  token of the new owner
--
-- Returns 1 if the new owner holds the lock, otherwise 0.

local holder = redis.call('GET', KEYS[1])
if holder == ARGV[1] then
  redis.call('SET', KEYS[1], ARGV[3], 'PX', ARGV[2])
  return 1
end
-- The client may have sent the script again after a lost reply
return holder == ARGV[3] and 1 or 0

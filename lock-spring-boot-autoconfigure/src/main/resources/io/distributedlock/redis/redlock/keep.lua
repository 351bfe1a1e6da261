-- Lets a lock that its owner does not need any more expire on one node after a while.
--
-- KEYS[1]  the lock; the keys beside it are those of acquire.lua
-- ARGV[1]  owner ID
-- ARGV[2]  time to live the lock is to have from now, in milliseconds
--
-- Returns 1 if the owner held the lock, otherwise 0.

if redis.call('GET', KEYS[1]) ~= ARGV[1] then
  return 0
end
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return 1

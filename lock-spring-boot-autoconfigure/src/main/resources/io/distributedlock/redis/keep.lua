-- Lets a lock that its owner does not need any more expire after a while. Waiters do not know this new end, so they are told to
-- ask again.
--
-- KEYS[1]  the lock: string, the owner ID of the holder, with a time to live
-- KEYS[2]  its counter key: string, the last fencing token given out, with a time to live
-- KEYS[3]  its queue: sorted set, the owner ID of each waiter by the time since which it waits
-- ARGV[1]  owner ID
-- ARGV[2]  time to live the lock is to have from now, in milliseconds
--
-- Returns 1 if the owner held the lock, otherwise 0.

-- include portable.lua
-- include token.lua
-- include counter.lua
-- include hand-over.lua
-- include look.lua

if call('GET', KEYS[1]) ~= ARGV[1] then
  return 0
end
call('PEXPIRE', KEYS[1], ARGV[2])
trim_counter(KEYS[2], ARGV[2])
for _, owner in ipairs(readable(redis.pcall('ZRANGE', KEYS[3], 0, 99)) or {}) do
  tell(owner)
end
return 1

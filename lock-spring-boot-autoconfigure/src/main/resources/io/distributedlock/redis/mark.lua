-- Takes a lock that only serves as the mark of a success. Nobody waits for a mark or works under it, so it needs neither a queue
-- nor a counter key, which would last as long as the mark. With only one key, the script also runs while its slot moves.
--
-- KEYS[1]  the lock: string, the owner ID of the holder, with a time to live
-- ARGV[1]  the owner ID
-- ARGV[2]  time to live of the lock, in milliseconds
--
-- Returns {the time as a fencing token, 0} if the owner holds the lock now, otherwise what acquire.lua returns for a busy lock.

local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local holder = redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) and ARGV[1] or redis.call('GET', KEYS[1])
-- The owner may ask again after a lost reply
if holder == ARGV[1] then
  return {now, 0}
end
return {holder, redis.call('PTTL', KEYS[1]), 0, now, 0}

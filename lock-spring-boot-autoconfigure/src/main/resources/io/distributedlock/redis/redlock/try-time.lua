-- Shows whether a script may read the time and then write, as a renewal does.
--
-- KEYS[1]  a key that is not in use
--
-- Returns 0.

redis.call('TIME')
return redis.call('DEL', KEYS[1])

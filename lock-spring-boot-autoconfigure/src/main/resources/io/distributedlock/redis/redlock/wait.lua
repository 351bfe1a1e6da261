-- Queues an owner as a waiter for a lock. An owner that waits already keeps its place.
--
-- KEYS[1]  the lock; the keys beside it are those of acquire.lua
-- ARGV[1]  owner ID
-- ARGV[2]  time to live with which it asks for the lock, in milliseconds
-- ARGV[3]  its ticket
-- ARGV[4]  lag of its instance, in milliseconds
--
-- Returns 0.

-- include portable.lua
-- include token.lua
-- include look.lua
-- include redlock/counter.lua
-- include redlock/turns.lua

wait(KEYS[1], ARGV[1], ARGV[2], ARGV[3], ARGV[4])
return 0

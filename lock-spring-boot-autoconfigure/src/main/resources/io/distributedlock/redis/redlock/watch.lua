-- Notes that an instance with waiters is alive, and checks the locks that they wait for. If a lock is free (or shared) and not kept for a
-- waiter, it was deleted, has expired or was released by another program, or the waiter whose turn it was is dead. Then it is the
-- turn of the next one.
--
-- KEYS     the locks; the keys beside them are those of acquire.lua
-- ARGV[1]  owner ID of one of the waiters
-- ARGV[2]  lag of the instance, in milliseconds
--
-- Returns 1 if the instance had counted as dead, so that its waiters may have lost their places, otherwise 0.

-- include portable.lua
-- include token.lua
-- include look.lua
-- include redlock/counter.lua
-- include redlock/turns.lua
-- include redlock/readers.lua

local instance = channel(KEYS[1], ARGV[1])
local known = not instance or note_alive(instance, ARGV[2])
for _, lock in ipairs(KEYS) do
  let_in(lock)
end
return known and 0 or 1

-- Takes a lock from its holder, tells the instance of the holder, and serves the waiters.
--
-- KEYS[1]  the lock: string, the owner ID of the holder
-- KEYS[2]  its counter key: string, the last fencing token given out
-- KEYS[3]  its queue: sorted set, the owner ID of each waiter by the time since which it waits
-- KEYS[4]  the other holders of a shared lock: sorted set
-- ARGV[1]  number of other holders to return
--
-- Returns what the lock was before, in the form of inspect.lua, but without waiters.

-- include portable.lua
-- include token.lua
-- include counter.lua
-- include hand-over.lua
-- include look.lua
-- include limit.lua

local unpack = table.unpack or unpack
local holder = call('GET', KEYS[1])
if not holder then
  return {false, 0, 0, 0}
end
local holders = limit_of(holder)
  and readable(range_by_score(redis.pcall, KEYS[4], '(' .. math.floor(now() / 1000), '+inf')) or {}
local before = {
  holder, call('PTTL', KEYS[1]), token_in(readable(redis.pcall('GET', KEYS[2]))) or 0, now(), 0, {},
  {unpack(holders, 1, math.min(#holders, tonumber(ARGV[1])))}
}
table.insert(holders, holder)
for _, owner in ipairs(holders) do
  local instance = string.match(owner, '^(.*)#')
  if instance then
    -- An error is ignored: without the permission to publish the lock is still released, and the holder notices when it renews
    redis.pcall('PUBLISH', channels .. instance, 'revoked ' .. owner)
  end
end
trim_counter(KEYS[2], 0)
call('DEL', KEYS[4])
if serve(KEYS[1], KEYS[2], KEYS[3], holder) == 0 then
  call('DEL', KEYS[1])
end
return before

-- Does what the other scripts do, but uses only the main key of the lock. While a slot moves from one node of a Cluster to
-- another, some keys of a lock may have moved and others not, and no script can use them together. The lock is not handed over:
-- waiters have to ask.
--
-- KEYS[1]  the lock: string, the owner ID of the holder, with a time to live
-- ARGV[1]  what to do: 'acquire' it, 'release' it, 'keep' it for the time to live, 'take' it from its holder, or only 'look'
-- ARGV[2]  owner ID
-- ARGV[3]  time to live with which the owner asks, in milliseconds
--
-- Returns {1 if the owner holds the lock, or held it until it was released, otherwise 0, owner ID of the holder before or an empty text,
-- milliseconds that were left to it}.

local action, owner, ttl = ARGV[1], ARGV[2], ARGV[3]
local holder = redis.call('GET', KEYS[1])
local left = redis.call('PTTL', KEYS[1])
local held = holder == owner

if action == 'take' or action == 'release' and held then
  redis.call('DEL', KEYS[1])
elseif action == 'keep' and held then
  redis.call('PEXPIRE', KEYS[1], ttl)
elseif action == 'acquire' and (held or not holder) then
  redis.call('SET', KEYS[1], owner, 'PX', math.max(left, tonumber(ttl)))
  held = true
end
return {held and 1 or 0, holder or '', left}

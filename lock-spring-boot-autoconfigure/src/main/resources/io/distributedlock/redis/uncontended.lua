-- The fast path of run.lua and run-shared.lua: acquires and releases locks that have no waiter and no other holder. It ends the
-- script if that is all there is to do. Otherwise `replies` has the results so far, and the script goes on with the next lock,
-- which is unchanged. Errors are left to that second attempt, too.
-- It comes before the other parts, as defining their functions costs as much as several commands.

local KEYS, ARGV, try, unpack = KEYS, ARGV, redis.pcall, table.unpack or unpack
local count = #ARGV / 3
local keys_each = #KEYS / count
local replies = {}

-- One command looks for the waiters and the other holders of all locks
local contended
if count == 1 then
  contended = try('EXISTS', unpack(KEYS, 3))
elseif count <= 256 then
  local sets = {}
  for k = 1, #KEYS, keys_each do
    sets[#sets + 1] = KEYS[k + 2]
    if keys_each == 4 and KEYS[k + 3] ~= KEYS[k] then
      sets[#sets + 1] = KEYS[k + 3]
    end
  end
  contended = try('EXISTS', unpack(sets))
end

if contended == 0 then
  for i = 1, count do
    local k = keys_each * (i - 1)
    local lock, fence = KEYS[k + 1], KEYS[k + 2]
    local action, owner, ttl = ARGV[3 * i - 2], ARGV[3 * i - 1], ARGV[3 * i]
    local reply = 1
    if action == 'release' then
      if try('GET', lock) ~= owner then
        break
      end
      if fence_life(ttl) ~= fence_ttl and not pcall(trim_fence, fence, 0) or try('DEL', lock) ~= 1 then
        break
      end
    else
      local set = action ~= 'renew' and action ~= 'keep' and try('SET', lock, owner, 'NX', 'PX', ttl)
      if not set or set.err then
        break
      end
      local done, token = pcall(take_tokens, fence, ttl)
      if not done then
        call('DEL', lock)
        break
      end
      reply = token
    end
    if count == 1 then
      return reply
    end
    replies[i] = reply
  end
  if replies[count] then
    return replies
  end
end


-- The fast path of run.lua and run-shared.lua: acquires and releases locks that have no waiter and no other holder. It ends the
-- script if that is all there is to do. Otherwise `replies` has the results so far, and the script goes on with the next lock,
-- which is unchanged. Errors and every unusual case are left to that second attempt, too.
-- It comes before the other parts and calls none of their functions: Redis defines functions anew in each call, which for those of
-- counter.lua alone costs as much as two commands.

local KEYS, ARGV, try = KEYS, ARGV, redis.pcall
local count = #ARGV / 3
local keys_each = #KEYS / count
local replies = {}

-- One command looks for the waiters and the other holders of all locks
local contended
if count == 1 then
  contended = keys_each == 3 and try('EXISTS', KEYS[3]) or try('EXISTS', KEYS[3], KEYS[4])
elseif count <= 256 then
  local sets, size, unpack = {}, 0, table.unpack or unpack
  for k = 1, #KEYS, keys_each do
    size = size + 1
    sets[size] = KEYS[k + 2]
    if keys_each == 4 and KEYS[k + 3] ~= KEYS[k] then
      size = size + 1
      sets[size] = KEYS[k + 3]
    end
  end
  contended = try('EXISTS', unpack(sets))
end

if contended == 0 then
  local known_ttl, long_ttl, first_token, last_token
  for i = 1, count do
    local k = keys_each * (i - 1)
    local lock, counter_key = KEYS[k + 1], KEYS[k + 2]
    local action, owner, ttl = ARGV[3 * i - 2], ARGV[3 * i - 1], ARGV[3 * i]
    if ttl ~= known_ttl then
      known_ttl, long_ttl = ttl, ttl - fence_ttl > 0
    end
    local reply = 1
    if action == 'release' then
      -- A counter key that was prolonged for the lock needs trim_counter
      if long_ttl or try('GET', lock) ~= owner or try('DEL', lock) ~= 1 then
        break
      end
    else
      if not first_token then
        local time = try('TIME')
        if time.err then
          break
        end
        -- The same tokens as take_tokens gives while the counter key is behind the clock
        first_token = time[1] * 1000000 + time[2]
        local token = first_token + tokens - 1
        last_token = string.format('%d%09d', math.floor(token / 1000000000), token % 1000000000)
      end
      local set = action ~= 'renew' and action ~= 'keep' and try('SET', lock, owner, 'NX', 'PX', ttl)
      if not set or set.err then
        break
      end
      local life = long_ttl and ttl or fence_ttl
      local before = try('SET', counter_key, last_token, 'PX', life, 'GET')
      if before and before.err then
        -- Two commands before Redis 6.2, as in set_and_get of portable.lua
        before = try('GET', counter_key)
        if type(before) ~= 'table' then
          set = try('SET', counter_key, last_token, 'PX', life)
          before = set.err and set or before
        end
      end
      if before and (tonumber(before) or first_token) >= first_token then
        -- The counter key is ahead of the clock, or holds something else: undo both writes, and leave it to take_tokens
        if type(before) == 'string' then
          redis.call('SET', counter_key, before, 'PX', life)
        end
        redis.call('DEL', lock)
        break
      end
      reply = first_token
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


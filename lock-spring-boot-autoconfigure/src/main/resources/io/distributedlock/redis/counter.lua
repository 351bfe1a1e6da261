-- The counter key of a lock on one Redis: a string with the last fencing token given out. Needs portable.lua, token.lua and
-- these constants:
--
-- fence_ttl  shortest time to live of a counter key, in milliseconds
-- tokens     number of fencing tokens of a grant

local call = redis.call
local started

-- The last conversions between number and text. They are costly, and the same for most locks of a call.
local known_ttl, known_life, known_first, known_counter

-- Returns the time of the first call in this script, in microseconds since 1970. They fit in the 53 bits of a Lua number until
-- the year 2255. One TIME command is enough: scripts are short, and commands are the most expensive part of them.
local function now()
  if not started then
    local time = call('TIME')
    started = time[1] * 1000000 + time[2]
  end
  return started
end

-- Returns the time to live of a counter key for that of its lock.
local function counter_life(ttl)
  if ttl ~= known_ttl then
    known_ttl, known_life = ttl, ttl - fence_ttl > 0 and ttl or fence_ttl
  end
  return known_life
end

-- Takes the fencing tokens of a grant and writes the last of them into the counter key. Returns the first.
-- Tokens follow the time, so they still rise after the counter key has expired or was lost in a failover.
local function take_tokens(counter_key, ttl)
  local first = now()
  local keep = counter_life(ttl)
  if first ~= known_first then
    -- Two integers are written faster than one floating-point number, and fit in 32 bits
    local token = first + tokens - 1
    known_first, known_counter = first, string.format('%d%09d', math.floor(token / 1000000000), token % 1000000000)
  end
  local last = token_in(set_and_get(counter_key, known_counter, keep))
  if last and last >= first then
    first = last + 1
    -- Tokens taken faster than one per microsecond run ahead of the clock. The counter key must not expire before the time has
    -- caught up, but a clock that was once far ahead must not keep it for more than a day
    keep = keep + math.min(math.ceil((first + tokens - now()) / 1000), 86400000)
    call('SET', counter_key, first + tokens - 1, 'PX', keep)
  end
  return first
end

-- Shortens the counter key after a lease that was longer than fence_ttl. It still lasts as long as the lock, which has `left`
-- milliseconds, and until the clock has caught up. Errors are ignored: they must not fail a release.
local function trim_counter(counter_key, left)
  local last = token_in(redis.pcall('GET', counter_key))
  if last then
    local ahead = math.min(math.max(math.ceil((last - now()) / 1000), 0), 86400000)
    redis.pcall('PEXPIRE', counter_key, math.max(tonumber(left), tonumber(fence_ttl)) + ahead)
  end
end


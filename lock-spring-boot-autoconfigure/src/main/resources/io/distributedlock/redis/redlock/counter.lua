-- Functions that read and set the counter key of a lock: the last fencing token this node has voted for, with a plus sign before it if
-- owners may wait.

local day = 86400000000
local started

-- Returns the time of this node in microseconds, as it was when the script first asked for it.
local function now()
  if not started then
    local time = redis.call('TIME')
    started = time[1] * 1000000 + time[2]
  end
  return started
end

-- Returns the text of a counter key, or 0 with the same sign if it has no fencing token. A token that is more than a day ahead of the
-- time was written by another program, and would spoil all following tokens.
local function as_counter(text)
  local token = token_in(text)
  return token and token <= now() + day and text or string.match(text or '', '^%+?') .. '0'
end

local function counter_of(lock)
  return as_counter(readable(redis.pcall('GET', lock .. ':fence')))
end

-- Sets a counter key. It lasts at least as long as the waiters that its plus sign announces. A counter key that is ahead of the time lasts
-- longer by that difference: otherwise lower tokens would follow when it has expired.
local function set_counter(lock, text, ttl)
  local ahead = math.ceil(math.max(tonumber(string.match(text, '%d+')) - now(), 0) / 1000)
  local keep = math.max(tonumber(ttl), redis.call('PTTL', lock .. ':waiters')) + ahead
  redis.call('SET', lock .. ':fence', text, 'PX', keep)
end


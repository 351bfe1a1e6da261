-- Functions for owners that accept others: shared locks and permits. They use only commands that exclusive locks use, too, so that
-- the Redis user needs no extra permissions from Redis 6.2 on.
--
-- The string of the lock has the holder whose lease ends last. The others are in the sorted set `holders`, by the end of their
-- leases in milliseconds since 1970.

local unpack = table.unpack or unpack

local function millis()
  return math.floor(now() / 1000)
end

-- Returns whether a waiter has its turn and has not asked yet, so that the lock is only kept for it. It is then the first in the queue,
-- with a score of 0.
local function has_turn(queue, owner)
  local first = call('ZRANGE', queue, '0', '0', 'WITHSCORES')
  return first[1] == owner and tonumber(first[2]) == 0
end

-- The lock that the previous action of this script has left shared and without waiters, the owner in its string, and the first
-- token of its last grant. So the many readers in one call do not read them again and again. The next look() clears this cache.
local known_lock, known_last, known_token

-- Returns the owner in the string, whether others may hold the lock with it, and whether there are waiters.
-- If the lock is not shared, ignore the set of the other holders: another program may have deleted the string, and a writer may have
-- had the lock since.
local function look(lock, queue)
  local known = known_lock == lock
  known_lock = nil
  if known then
    return known_last, true, false
  end
  known_token = nil
  local last, waiters = call('GET', lock), call('EXISTS', queue) == 1
  local shared = last and limit_of(last) and not (waiters and has_turn(queue, last))
  return last, shared, waiters
end

-- Returns the first waiter that has no place yet and its score, or an empty list.
local function first_waiter(queue)
  return range_by_score(call, queue, '(0', '+inf', 'LIMIT', '0', '1', 'WITHSCORES')
end

-- Returns whether an owner is one of the other holders.
local function is_in(holders, owner)
  return score_of(holders, owner) > millis()
end

local function has_room(holders, limit)
  return limit == math.huge
    or not range_by_score(call, holders, '(' .. millis(), '+inf', 'LIMIT', limit - 2, '1')[1]
end

-- Lets the lease of one of the other holders end after a time in milliseconds, unless it ends later. Holders whose leases have ended
-- make room: otherwise the set would grow as long as the lock is held.
local function add(holders, owner, left)
  raise_score(holders, millis() + left, owner)
  local ended = range_by_score(call, holders, '-inf', millis(), 'LIMIT', '0', '100')
  if ended[1] then
    call('ZREM', holders, unpack(ended))
  end
end

-- Lets a script write although the memory of Redis is full: Redis refuses only scripts that begin with a command that needs memory.
local function write_anyway(holders)
  call('ZREM', holders, '')
end

-- The owner that this script has just put in the place of another one in the string, and its time to live
local newest, newest_ttl

-- Makes an owner one of the holders. If it is one already, its lease is never shortened. Needs the owner in the string, and returns
-- the one that is there afterwards.
local function hold(lock, holders, last, owner, ttl)
  if last and last == newest and last ~= owner and tonumber(ttl) == newest_ttl then
    -- Both leases begin in this script and are equally long, so the string can stay
    raise_score(holders, millis() + ttl, owner)
    call('PEXPIRE', holders, ttl)
    return last
  end
  local left = last and (last == newest and newest_ttl or call('PTTL', lock)) or 0
  ttl = tonumber(ttl)
  if not last or last == owner then
    call('SET', lock, owner, 'PX', math.max(left, ttl))
    newest = nil
  elseif ttl >= left then
    if last ~= newest then
      -- Ask for the time again, after PTTL. Otherwise this lease would lose the time for which the script has run or stood still
      started = nil
    end
    add(holders, last, left)
    call('ZREM', holders, owner)
    call('SET', lock, owner, 'PX', ttl)
    newest, newest_ttl = owner, ttl
  else
    add(holders, owner, ttl)
    owner = last
  end
  call('PEXPIRE', holders, math.max(left, ttl))
  return owner
end

-- Takes an owner out of the holders. Returns whether it was one, and whether there are waiters.
local function leave(lock, queue, holders, owner)
  if known_lock ~= lock then
    write_anyway(holders)
  end
  local last, shared, waiters = look(lock, queue)
  local held = last == owner or shared and is_in(holders, owner)
  if last == owner then
    newest = nil
    local following = shared and call('ZRANGE', holders, '-1', '-1', 'WITHSCORES') or {}
    local left = following[1] and following[2] - millis() or 0
    if left > 0 then
      call('SET', lock, following[1], 'PX', left)
      call('ZREM', holders, following[1])
    else
      call('DEL', lock, holders)
    end
  else
    call('ZREM', holders, owner)
    known_lock, known_last = shared and not waiters and lock, last
  end
  return held, waiters
end

-- Number of waiters that may have a place before they have asked. Their requests let in the next. So scripts stay short, and an
-- instance can ask for all of its waiters in time.
local wave = 100

-- Lets the first waiters join the holders, as many as may. Each has a place for a moment, until it asks. Until then, its score in
-- the queue is the end of that time in milliseconds, as a negative number.
-- If one has not asked in time, it is dead, hung or slow, and others may be, too. So later waiters get no places. They leave the queue
-- and are told to ask again, as in call_roll.
-- Returns the number of milliseconds after which to check whether those with a place have asked, or 0.
local function admit(lock, queue, holders, asker)
  local last, shared = look(lock, queue)
  if not shared then
    return 0
  end
  local missing = range_by_score(call, queue, -millis(), '0', 'LIMIT', '0', '1000')
  if missing[1] then
    call('ZREM', queue, unpack(missing))
  end
  local kept = 0
  for _ = 1, missing[1] and 1000 or wave do
    if range_by_score(call, queue, '-inf', '(0', 'LIMIT', wave - 1, '1')[1] then
      return kept
    end
    local first = first_waiter(queue)
    local owner = first[1]
    local limit = owner and limit_of(owner)
    if not owner or limit and not has_room(holders, limit) then
      return kept
    end
    -- An exclusive owner is told when all holders have left. The empty message only shows whether its instance listens
    local waits = owner == asker or tell(owner, limit and owner or '') or first[2] % 2 == 1
    if waits and not limit then
      return kept
    end
    if waits and (owner == asker or not missing[1]) then
      last = hold(lock, holders, last, owner, turn)
      call('ZADD', queue, -(millis() + turn), owner)
      kept = turn
    else
      call('ZREM', queue, owner)
    end
  end
  return turn
end

-- Does what acquire does, for an owner that accepts others. If it has let waiters in, returns {first fencing token, number of
-- milliseconds after which to check whether they have asked}. The first waiter for a permit learns when the first of all leases ends.
local function share(lock, counter_key, queue, holders, owner, ttl, action)
  local last, shared, waiters = look(lock, queue)
  local limit = tonumber(string.match(owner, '~(%d*)$', -10)) or math.huge
  local token
  local kept = 0
  if shared then
    local function may_join()
      -- Those that have a place and are about to ask do not keep others out
      local free = not waiters or not first_waiter(queue)[1]
      return last == owner or free and has_room(holders, limit) or is_in(holders, owner)
    end
    if not may_join() then
      if waiters and score_of(queue, owner) < 0 then
        -- It had a place, but asks too late. It gets its old place in the queue
        call('ZREM', queue, owner)
      end
      local busy = acquire(lock, counter_key, queue, owner, ttl, action)
      kept = admit(lock, queue, holders, owner)
      busy[5] = kept
      last, shared, waiters = look(lock, queue)
      if not may_join() then
        local next_end = limit < math.huge
          and first_waiter(queue)[1] == owner
          and range_by_score(call, holders, '(' .. millis(), '+inf', 'LIMIT', '0', '1', 'WITHSCORES')[2]
        busy[2] = next_end and next_end - millis() or busy[2]
        return busy
      end
    end
    last = hold(lock, holders, last, owner, ttl)
    if known_token and ttl - fence_ttl <= 0 then
      token = known_token + tokens
      set_keeping_ttl(counter_key, token + tokens - 1)
    else
      token = take_tokens(counter_key, ttl)
    end
    known_lock, known_last, known_token = not waiters and lock, last, token
  else
    token = acquire(lock, counter_key, queue, owner, ttl, action)
    if type(token) ~= 'number' then
      return token
    end
    call('DEL', holders)
  end
  if not waiters then
    return token
  end
  call('ZREM', queue, owner)
  kept = math.max(kept, admit(lock, queue, holders))
  return kept > 0 and {token, kept} or token
end

-- Does what release does, for an owner that accepts others.
local function unshare(lock, counter_key, queue, holders, owner, ttl)
  local held, waiters = leave(lock, queue, holders, owner)
  if held and ttl - fence_ttl > 0 then
    trim_counter(counter_key, tonumber(redis.pcall('PTTL', lock)) or 0)
  end
  local kept = 0
  if waiters then
    call('ZREM', queue, owner)
    local done, reply = pcall(function()
      return call('EXISTS', lock) == 0 and serve(lock, counter_key, queue) or admit(lock, queue, holders)
    end)
    -- While a slot moves, Redis refuses the keys that `leave` has deleted. The owner has left all the same
    kept = done and reply or 0
  end
  return held and math.max(kept, 1) or -kept
end

-- Returns the owner in the string if the given owner is one of the holders, otherwise nil.
local function last_with(owner, lock, queue, holders)
  write_anyway(holders)
  local last, shared = look(lock, queue)
  if last == owner and not shared and limit_of(owner) then
    -- It has asked while the slot moved, and moving-lock.lua cannot remove it from the queue
    call('ZREM', queue, owner)
    call('DEL', holders)
  end
  return (last == owner or shared and is_in(holders, owner)) and last or nil
end

-- Renews the lease of one of several holders. Returns 1 if it still has one, otherwise 0.
local function renew(lock, counter_key, queue, holders, owner, ttl)
  local last = last_with(owner, lock, queue, holders)
  if not last then
    return 0
  end
  hold(lock, holders, last, owner, ttl)
  if call('PTTL', counter_key) < tonumber(ttl) then
    call('PEXPIRE', counter_key, ttl)
  end
  return 1
end

-- Lets the lease of one of several holders end after the time to live. Waiters do not know this new end, so they are told to ask
-- again. Returns 1 if it had one, otherwise 0.
local function keep(lock, counter_key, queue, holders, owner, ttl)
  local last = last_with(owner, lock, queue, holders)
  if not last then
    return 0
  end
  -- Before anything is removed: while a slot moves, Redis refuses a set that was empty for a moment
  call('ZADD', holders, millis() + ttl, owner)
  if last == owner then
    -- Now the string gets the holder whose lease ends last, which may be the same
    leave(lock, queue, holders, owner)
  else
    hold(lock, holders, last, owner, ttl)
  end
  trim_counter(counter_key, call('PTTL', lock))
  for _, waiter in ipairs(call('ZRANGE', queue, '0', '99')) do
    tell(waiter)
  end
  return 1
end


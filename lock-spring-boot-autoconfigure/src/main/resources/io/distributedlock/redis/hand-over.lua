-- Functions that acquire.lua, release.lua, keep.lua and force-release.lua share. The store writes its constants before them, as
-- each argument of a script costs Redis as much as half a command:
--
-- channels   prefix of the channels on which instances get their hints
-- fence_ttl  shortest time to live of a counter key, in milliseconds, as text
-- tokens     number of fencing tokens of a grant
-- turn       number of milliseconds for which a lock is kept for the waiter whose turn it is
--
-- A conversion between number and text costs as much again, so there are as few as possible.

-- Number of milliseconds for which a lock is kept while all waiters ask again.
local roll_call = math.floor(turn / 2)

-- Tells the instance of an owner to ask, or sends it another message. Returns whether the instance listens, and false if publishing
-- is not allowed.
local function tell(owner, message)
  local receivers = redis.pcall('PUBLISH', channels .. string.match(owner, '^[^#]*'), message or owner)
  return type(receivers) == 'number' and receivers > 0
end

-- Calls the roll. A waiter has not asked although it was its turn: it is dead, hung or slow, and others may be, too. So the queue
-- is emptied, and all waiters are told to ask again. The living ones ask at once, say how long they have waited, and get their old
-- places. The lock is kept meanwhile, so that the first waiter gets it and not the fastest.
local function call_roll(lock, queue)
  local missing
  local listening = false
  -- The rest of a longer queue stays, and has its turn later
  local waiters = call('ZPOPMIN', queue, '1000')
  for i = 1, #waiters, 2 do
    missing = missing or waiters[i]
    listening = tell(waiters[i]) or listening
  end
  if not listening then
    return 0
  end
  call('SET', lock, string.match(missing, '^[^#]*') .. '#missing', 'PX', roll_call)
  return roll_call
end

-- Serves the waiters of a lock that is free, or that its owner is leaving. The first waiter is told to ask, and the lock is kept
-- for it for a moment. Its request starts the full time to live.
-- The score of a waiter in the queue is twice the time in microseconds at which it began to wait, plus one if it polls because it does
-- not hear of its turn (yet). The score is 0 from the turn of a waiter until its request, or negative if others share the lock.
-- Returns the number of milliseconds for which the lock is kept, or 0 if there are no waiters.
local function serve(lock, counter_key, queue, leaving)
  if call('EXISTS', queue) == 0 then
    return 0
  end
  local first = redis.pcall('ZRANGE', queue, '0', '0', 'WITHSCORES')
  if first.err then
    -- Another program uses this key, so there are no waiters. After any other error the lock must stay as it is
    return string.find(first.err, 'WRONGTYPE', 1, true) and 0 or error(first.err, 0)
  end
  while first[1] do
    local owner, place = first[1], first[2]
    if owner ~= leaving then
      if tonumber(place) <= 0 then
        return call_roll(lock, queue)
      end
      if tell(owner) or place % 2 == 1 then
        call('ZADD', queue, '0', owner)
        call('SET', lock, owner, 'PX', turn)
        take_tokens(counter_key, turn)
        return turn
      end
    end
    -- The instance of this waiter does not listen: it is dead
    call('ZREM', queue, owner)
    first = call('ZRANGE', queue, '0', '0', 'WITHSCORES')
  end
  return 0
end


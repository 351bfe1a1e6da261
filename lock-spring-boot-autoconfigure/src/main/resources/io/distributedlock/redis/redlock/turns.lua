-- Functions that queue waiters and give each its turn. The keys are described in acquire.lua. The store writes a constant before them:
--
-- keep_for  number of milliseconds for which the free lock is kept for the owner whose turn it is, plus the lag of its instance

-- Number of milliseconds for which an instance counts as alive after its last message to this node. An instance with waiters sends
-- several messages in this time (watch.lua). So all waiters of dead and hung instances together delay the others by this time only.
local presence = 5 * keep_for

-- Returns the channel on which the instance of an owner hears of its turns, or false for an owner ID of another program. A key
-- with the name of the channel exists while the instance is alive. Both begin with the prefix of the locks, which ends before the
-- brace.
local function channel(lock, owner)
  local instance = string.match(owner, '^(.*)#')
  return instance and string.match(lock, '^[^{]*') .. 'hints:' .. instance or false
end

-- Notes that an instance is alive, with its lag: the milliseconds that it needs because it is far from the nodes. Returns whether
-- it counted as alive before.
local function note_alive(instance, lag)
  return set_and_get(instance, lag or '', presence + (lag or 0))
end

-- Tells a waiter of its turn. Returns the milliseconds that it has to take it, or false if its instance is dead. Without the
-- permission to publish it counts as dead, too, and will ask by itself.
local function hint(lock, owner, instance)
  local lag = instance and readable(redis.pcall('GET', instance))
  local receivers = lag and redis.pcall('PUBLISH', instance, owner .. ' ' .. lock)
  return type(receivers) == 'number' and receivers > 0 and keep_for + (tonumber(lag) or 0)
end

-- Marks the counter key with a plus sign for as long as owners may wait. The node then checks for waiters before it votes.
local function mark(lock, ttl)
  local latest = counter_of(lock)
  if string.sub(latest, 1, 1) ~= '+' then
    latest = '+' .. latest
  end
  set_counter(lock, latest, math.max(tonumber(ttl), redis.call('PTTL', lock .. ':fence')))
end

-- Removes the first waiter from the queue and returns it, or nil if there is none.
local function pop(waiters)
  local first = readable(redis.pcall('ZPOPMIN', waiters))
  return first and first[1]
end

-- Queues an owner by its ticket, so that the order is the same on every node.
local function wait(lock, owner, ttl, ticket, lag)
  local waiters = lock .. ':waiters'
  redis.call('ZADD', waiters, 'NX', ticket, owner)
  -- Waiters ask again well within their time to live, so only a queue of dead waiters expires
  if redis.call('PTTL', waiters) < tonumber(ttl) then
    redis.call('PEXPIRE', waiters, ttl)
  end
  mark(lock, ttl)
  local instance = channel(lock, owner)
  if instance then
    note_alive(instance, lag)
  end
end

-- Ends the turn of an owner. Readers that were invited to share it keep the rest of it: readers.lua.
local function end_turn(lock, owner)
  local turn, invited = lock .. ':turn', lock .. ':invited'
  local current = redis.call('GET', turn)
  if current then
    redis.call('ZREM', invited, owner)
  end
  if current == owner then
    local left = redis.call('PTTL', turn)
    local heir = pop(invited)
    if heir and left > 0 then
      redis.call('SET', turn, heir, 'PX', left)
    else
      redis.call('DEL', turn)
    end
  end
end

-- Returns the owner whose turn it is when the lock is free, or false if there are no waiters. If that is not the asking owner, the
-- lock is kept for it for a moment, and its instance gets a message. Waiters of dead instances are removed. If their instance was
-- only slow, they come back with their old tickets.
local function next_in_turn(lock, asker)
  local waiters, turn = lock .. ':waiters', lock .. ':turn'
  local owner = redis.call('GET', turn)
  if owner then
    return owner
  end
  local dead = {}
  owner = pop(waiters)
  while owner and owner ~= asker do
    local instance = channel(lock, owner)
    local keep = not dead[instance] and hint(lock, owner, instance)
    if keep then
      redis.call('SET', turn, owner, 'PX', keep)
      mark(lock, keep)
      return owner
    end
    dead[instance] = true
    owner = pop(waiters)
  end
  return owner or false
end


-- Does for a reader what other scripts do for an exclusive owner, with the same arguments and results.
--
-- KEYS[1]  the lock; the keys beside it are those of acquire.lua and readers.lua
-- ARGV[1]  the name of the other script: acquire, withdraw, release, keep or restore
-- ARGV     its arguments

-- include portable.lua
-- include token.lua
-- include look.lua
-- include redlock/counter.lua
-- include redlock/turns.lua
-- include redlock/readers.lua

local lock = KEYS[1]

-- Records the vote for an owner. The counter key never goes back, as readers do not enter in the order of their tokens.
local function vote(owner, ttl, last, fence_ttl)
  local latest = counter_of(lock)
  if redis.call('EXISTS', lock) == 0 then
    -- Another program may have deleted the lock of earlier readers, and a writer may have had it since
    redis.call('DEL', lock .. ':readers', lock .. ':votes')
    redis.call('ZADD', lock .. ':votes', string.match(latest, '%d+'), '')
  end
  redis.call('ZADD', lock .. ':votes', last, owner)
  read(lock, owner, ttl)
  if tonumber(latest) < tonumber(last) then
    set_counter(lock, string.match(latest, '^%+?') .. last, fence_ttl)
  end
  return 1
end

local scripts = {}

function scripts.acquire(owner, ttl, last, fence_ttl, ticket, lag)
  if reads(lock, owner) then
    -- Replies were lost
    local voted = score(lock .. ':votes', owner)
    return voted > tonumber(last) and voted or vote(owner, ttl, last, fence_ttl)
  end
  local holder = redis.call('GET', lock)
  if not holder or holder == readers then
    local first = ahead_of(lock, owner)
    if not first then
      -- Above the tokens of all writers before
      local before = holder and score(lock .. ':votes', '') or tonumber(counter_of(lock))
      if before >= tonumber(last) then
        return -before
      end
      redis.call('ZREM', lock .. ':waiters', owner)
      end_turn(lock, owner)
      vote(owner, ttl, last, fence_ttl)
      let_in(lock)
      return 1
    end
    holder = first
  end
  if ticket then
    wait(lock, owner, ttl, ticket, lag)
  end
  return {math.max(redis.call('PTTL', lock), redis.call('PTTL', lock .. ':turn')), holder, tonumber(counter_of(lock))}
end

function scripts.withdraw(owner, last, ttl, ticket, lag)
  local withdrawn = score(lock .. ':votes', owner) == tonumber(last) and leave(lock, owner)
  if ticket then
    wait(lock, owner, ttl, ticket, lag)
  elseif withdrawn then
    let_in(lock)
  end
  return withdrawn and 1 or 0
end

function scripts.release(owner)
  local held = leave(lock, owner)
  readable(redis.pcall('ZREM', lock .. ':waiters', owner))
  end_turn(lock, owner)
  let_in(lock)
  return held and 1 or 0
end

function scripts.keep(owner, ttl)
  if not reads(lock, owner) then
    return 0
  end
  -- The keys beside the lock must last just as long, even if this is longer than the lease
  read(lock, owner, ttl)
  redis.call('ZADD', lock .. ':readers', millis() + ttl, owner)
  expire_with_last(lock)
  return 1
end

function scripts.restore(owner, ttl, last, fence_ttl)
  local holder = redis.call('GET', lock)
  return (not holder or holder == readers) and vote(owner, ttl, last, fence_ttl) or 0
end

return scripts[ARGV[1]]((table.unpack or unpack)(ARGV, 2))

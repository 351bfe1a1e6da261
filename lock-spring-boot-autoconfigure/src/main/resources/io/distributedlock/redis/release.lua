-- Releases a lock if this owner holds it, and serves the waiters. An owner that waits for the lock loses its place.
-- Returns 1 if the owner held the lock, otherwise 0. If the lock is kept for a waiter now, the result is the number of
-- milliseconds after which to release once more, which checks whether that waiter has asked. The number is negative if the owner
-- did not hold the lock.
local function release(lock, counter_key, queue, owner, ttl)
  local holder = call('GET', lock)
  if holder == owner then
    if ttl - fence_ttl > 0 then
      trim_counter(counter_key, 0)
    end
    local kept = serve(lock, counter_key, queue, owner)
    if kept > 0 then
      return kept
    end
    call('DEL', lock)
    return 1
  end
  call('ZREM', queue, owner)
  return holder and 0 or -serve(lock, counter_key, queue)
end


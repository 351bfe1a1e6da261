-- Gives out fencing tokens, or looks at the last one, by the counter key of a lock alone: see moving-lock.lua. Only the holder of the
-- lock may take tokens.
--
-- KEYS[1]  the counter key: string, the last fencing token given out, with a time to live
-- ARGV[1]  time to live of the lock for which to take tokens, in milliseconds, or 0 to take none
--
-- Returns {first token taken, or else the last one given out or 0, time in microseconds}.

-- include portable.lua
-- include token.lua
-- include counter.lua

if tonumber(ARGV[1]) == 0 then
  return {token_in(call('GET', KEYS[1])) or 0, now()}
end
return {take_tokens(KEYS[1], ARGV[1]), now()}

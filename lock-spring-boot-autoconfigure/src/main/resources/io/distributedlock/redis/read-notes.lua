-- Returns the notes that have not expired.
--
-- KEYS[1]  the notes, as in write-notes.lua

-- include portable.lua

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
return range_by_score(redis.call, KEYS[1], '(' .. now, '+inf', 'LIMIT', 0, 1000)

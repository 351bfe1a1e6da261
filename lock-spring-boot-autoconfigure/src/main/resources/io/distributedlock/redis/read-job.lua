-- Reads the record of a scheduled job.
--
-- KEYS[1]  the lock of the job
-- KEYS[2]  its record: string, a version, a space and a text, with a time to live
--
-- Returns the version (0 if there is no record), the text, the owner ID of the holder ('' if there is none) and the time in milliseconds.

-- include look.lua
-- include job-record.lua

local version, text = job_record(KEYS[2])
local time = redis.call('TIME')
return { version, text, holder_in(redis.pcall('GET', KEYS[1])) or '', time[1] * 1000 + math.floor(time[2] / 1000) }

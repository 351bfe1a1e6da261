-- Writes the record of a scheduled job, unless it has a higher version already.
--
-- KEYS[1]  the lock of the job
-- KEYS[2]  its record: string, a version, a space and a text, with a time to live
-- ARGV[1]  owner ID that must hold the lock, or '' to copy a record that a majority of Redlock nodes has accepted
-- ARGV[2]  the version
-- ARGV[3]  the text
-- ARGV[4]  time to live of the record, in milliseconds
--
-- Returns 0 if the owner does not hold the lock, otherwise 1.

-- include look.lua
-- include job-record.lua

if ARGV[1] ~= '' and holder_in(redis.pcall('GET', KEYS[1])) ~= ARGV[1] then
  return 0
end
if job_record(KEYS[2]) <= tonumber(ARGV[2]) then
  redis.call('SET', KEYS[2], ARGV[2] .. ' ' .. ARGV[3], 'PX', ARGV[4])
end
return 1

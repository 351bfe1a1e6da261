-- Functions for scripts that read locks. Another program may use one of the keys for something else. Such a key must not fail the
-- script.

-- Returns the reply to a command that has read a key, or nil if the key is of another type.
local function readable(reply)
  if type(reply) ~= 'table' or not reply.err then
    return reply
  end
  if not string.find(reply.err, 'WRONGTYPE', 1, true) then
    error(reply.err, 0)
  end
end

-- Returns the owner ID of the holder, or false if there is none.
local function holder_in(reply)
  local holder = readable(reply)
  return holder == nil and '(not a string)' or holder
end


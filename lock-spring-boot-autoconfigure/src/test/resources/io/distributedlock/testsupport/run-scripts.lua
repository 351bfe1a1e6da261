-- Runs the scripts of Lua54Proxy. It reads the source of a script and its EVAL request from the standard input, writes each command
-- of the script to the standard output and reads its reply, all in RESP. It ends with an EVAL that only returns the result.
-- Faults of the script go to the standard error, even if the script ignores them.

local function read()
  local kind, rest = string.match(io.read('l') or os.exit(), '^(.)(.*)\r$')
  local number = tonumber(rest)
  if kind == '+' or kind == '-' then
    return {[kind == '+' and 'ok' or 'err'] = rest}
  elseif kind == ':' then
    return number
  elseif number < 0 then
    return false
  elseif kind == '$' then
    return string.sub(io.read(number + 2), 1, -3)
  end
  local list = {}
  for i = 1, number do
    list[i] = read()
  end
  return list
end

local function send(...)
  local words = table.pack(...)
  for i = 1, words.n do
    if type(words[i]) ~= 'string' and math.type(words[i]) ~= 'integer' then
      error(string.format('%s gets %s, which is no text and no integer', words[1], words[i]), 2)
    end
    words[i] = '$' .. #tostring(words[i]) .. '\r\n' .. words[i] .. '\r\n'
  end
  io.write('*', words.n, '\r\n', table.concat(words))
  io.flush()
end

local redis = {}

function redis.pcall(...)
  send(...)
  return read()
end

function redis.call(...)
  local reply = redis.pcall(...)
  return type(reply) == 'table' and reply.err and error(reply.err, 0) or reply
end

-- Errors of Lua begin with their place, and those of Redis do not
local function reporting(done, ...)
  if not done and string.find(tostring((...)), '^%S+:%d+:') then
    io.stderr:write((...), '\n')
  end
  return done, ...
end

local function try(...)
  return reporting(pcall(...))
end

local function literal(value)
  if type(value) == 'number' then
    return string.format('%d', math.floor(value))
  elseif type(value) ~= 'table' then
    return string.format('%q', value)
  elseif value.err or value.ok then
    return string.format('{%s = %q}', value.err and 'err' or 'ok', value.err or value.ok)
  end
  local parts = {}
  for i, element in ipairs(value) do
    parts[i] = literal(element)
  end
  return '{' .. table.concat(parts, ',') .. '}'
end

local globals = {__index = setmetatable({redis = redis, pcall = try}, {__index = _G})}
while true do
  local source, request = read(), read()
  local last_key = 3 + request[3]
  local script = {KEYS = table.move(request, 4, last_key, 1, {}), ARGV = table.move(request, last_key + 1, #request, 1, {})}
  local done, result = try(function()
    return literal(assert(load(source, '=script', 't', setmetatable(script, globals)))())
  end)
  send('EVAL', 'return ' .. (done and result or literal({err = result})), 0)
end

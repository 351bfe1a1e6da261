-- Returns the fencing token that a counter key contains, or nil if there is none: another program may have written something else.
-- Tokens are microseconds since 1970, so they stay below this number until the year 2112.
local function token_in(text)
  local token = tonumber(text)
  return token and token > 0 and token < 4503599627370496 and token or nil
end


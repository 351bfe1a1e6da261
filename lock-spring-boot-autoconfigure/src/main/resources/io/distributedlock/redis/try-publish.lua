-- Shows whether scripts may publish. Instances ignore an empty message.
--
-- KEYS[1]  any lock, not used: proxies and serverless services refuse scripts without a key
-- ARGV[1]  the channel of this instance
--
-- Returns the error, '0' if this server has no subscriber, or an empty text.

local reply = redis.pcall('PUBLISH', ARGV[1], '')
return type(reply) == 'table' and reply.err or reply == 0 and '0' or ''

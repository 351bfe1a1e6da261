-- Returns what PTTL returns for the lock KEYS[1]. A proxy may send a plain PTTL to a replica, but sends scripts to the primary.

return redis.call('PTTL', KEYS[1])
